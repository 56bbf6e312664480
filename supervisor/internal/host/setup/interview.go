// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/pgvigil/pgvigil/supervisor/internal/report/failure"
)

// question is something that setup must know. The answer comes from a flag or from a person, or
// setup takes its own proposal.
type question struct {
	flag, usage string
	// prompt is the text that a person sees.
	prompt string
	// needed reports whether the answer matters. If needed is nil, the answer always matters.
	needed func() bool
	// propose returns a proposal, or an empty string. If propose is nil, there is no proposal.
	propose func() string
	// mustAsk reports whether only a person may accept the proposal.
	mustAsk func() bool
	// take checks the answer and stores it in the plan.
	take func(string) error
}

// Flag is a command line flag that answers a question.
type Flag struct{ Name, Usage string }

// AnswerFlags returns the flags of all questions.
func AnswerFlags() []Flag {
	var out []Flag
	for _, q := range (&Interview{Plan: &Plan{}}).listQuestions() {
		out = append(out, Flag{q.flag, q.usage})
	}
	return out
}

// Interview fills a plan with answers.
type Interview struct {
	Host *Host
	Plan *Plan
	// Answers contains the answers that were given by flags.
	Answers map[string]string
	// In and Out connect to a person. If In is nil, nobody is asked.
	In  io.Reader
	Out io.Writer
	// OtherHost allows a plan for another host.
	OtherHost bool
	// Secrets is "new", or the directory from which the secrets are copied.
	Secrets string
	// HasSecret reports whether a file with a secret exists already.
	HasSecret func(name string) bool
	// PresentPGBin and PresentDataDir are the paths of the present configuration, if they should stay.
	PresentPGBin, PresentDataDir string

	lines <-chan line
}

type line struct {
	text string
	err  error
}

// NewSecrets is the answer that lets setup generate the secrets.
const NewSecrets = "new"

// Run takes the answers that were given by flags. For the other questions it asks a person, or
// takes its own proposals.
func (i *Interview) Run(ctx context.Context) error {
	if _, given := i.Answers["pg-bin"]; !given && i.proposePostgres() == "" {
		return i.Host.MissingPostgres
	}
	i.detectFirstRelease()
	questions := i.listQuestions()
	for _, q := range questions {
		if answer, given := i.Answers[q.flag]; given {
			if err := q.take(strings.TrimSpace(answer)); err != nil {
				return failure.Usage.Errorf("--%s %s: %w", q.flag, answer, err)
			}
		}
	}
	var missing []string
	for _, q := range questions {
		if _, given := i.Answers[q.flag]; given || q.needed != nil && !q.needed() {
			continue
		}
		switch err := i.getAnswer(ctx, q); {
		case errors.Is(err, errMissing):
			missing = append(missing, "--"+q.flag+": "+q.usage)
		case err != nil:
			return err
		}
	}
	if len(missing) > 0 {
		return failure.Usage.Errorf("setup asks no questions, so it needs these flags:\n  %s", strings.Join(missing, "\n  "))
	}
	return i.checkAnswers()
}

var errMissing = errors.New("no answer")

// getAnswer gets the answer to one question.
func (i *Interview) getAnswer(ctx context.Context, q question) error {
	proposal := ""
	if q.propose != nil {
		proposal = q.propose()
	}
	if i.In != nil {
		return i.askUntilValid(ctx, q, proposal)
	}
	if proposal == "" || q.mustAsk != nil && q.mustAsk() {
		return errMissing
	}
	if err := q.take(proposal); err != nil {
		return failure.Usage.Errorf("--%s is missing, and the value %s that setup found cannot be used: %w",
			q.flag, proposal, err)
	}
	return nil
}

// askUntilValid asks a person until the answer can be used.
func (i *Interview) askUntilValid(ctx context.Context, q question, proposal string) error {
	for {
		fmt.Fprint(i.Out, q.prompt)
		if proposal != "" {
			fmt.Fprintf(i.Out, " [%s]", proposal)
		}
		fmt.Fprint(i.Out, ": ")
		answer, err := i.nextLine(ctx)
		if err != nil {
			return err
		}
		if answer == "" {
			answer = proposal
		}
		if answer == "" {
			fmt.Fprintln(i.Out, "  An answer is needed: "+q.usage+".")
			continue
		}
		if err := q.take(answer); err != nil {
			fmt.Fprintf(i.Out, "  %v.\n", err)
			continue
		}
		return nil
	}
}

// Confirm asks a person a question that is answered with yes or no.
func (i *Interview) Confirm(ctx context.Context, question string) (bool, error) {
	fmt.Fprintf(i.Out, "%s [y/N] ", question)
	answer, err := i.nextLine(ctx)
	answer = strings.ToLower(answer)
	return answer == "y" || answer == "yes", err
}

func (i *Interview) nextLine(ctx context.Context) (string, error) {
	if i.lines == nil {
		i.lines = readLines(ctx, i.In)
	}
	select {
	case <-ctx.Done():
		fmt.Fprintln(i.Out)
		return "", fmt.Errorf("interrupted, so nothing was written: %w", context.Cause(ctx))
	case l := <-i.lines:
		if l.err != nil {
			fmt.Fprintln(i.Out)
			return "", fmt.Errorf("no answer, so nothing was written: %w", l.err)
		}
		return l.text, nil
	}
}

// readLines sends the lines of in to a channel, so that waiting for a line can be interrupted.
func readLines(ctx context.Context, in io.Reader) <-chan line {
	lines := make(chan line)
	go func() {
		reader := bufio.NewReader(in)
		for {
			text, err := reader.ReadString('\n')
			if text != "" {
				err = nil
			}
			select {
			case lines <- line{strings.TrimSpace(text), err}:
			case <-ctx.Done():
				return
			}
			if err != nil {
				return
			}
		}
	}()
	return lines
}
