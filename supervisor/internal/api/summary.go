// SPDX-License-Identifier: Apache-2.0

package api

import (
	"fmt"
	"strings"
	"time"

	"github.com/pgvigil/pgvigil/supervisor/internal/report/health"
	"github.com/pgvigil/pgvigil/supervisor/internal/report/story"
)

// Summary is the document /v1/summary. It answers the questions of somebody who has never seen the
// cluster. The answers are plain sentences for people. The sentences may change with each version,
// so a program must not read them.
type Summary struct {
	APIVersion string `json:"apiVersion"`
	Cluster    string `json:"cluster"`
	// Member is the member that responds. The answers contain what this member knows.
	Member string `json:"member"`
	// Grade and Title are the verdict.
	Grade Grade  `json:"grade"`
	Title string `json:"title"`
	// Leader says who leads and since when. Redundancy says whether everything is redundant right
	// now. LastChange says why the last leader replaced the one before.
	Leader     Answer `json:"leader"`
	Redundancy Answer `json:"redundancy"`
	LastChange Answer `json:"last_change"`
	// Losses says for each member what would happen if its host died now.
	Losses []Loss `json:"losses"`
	// Next says what an administrator should do, the most urgent first. It is empty if there is
	// nothing to do.
	Next []Step `json:"next"`
}

// Grade says how good an answer is.
type Grade string

// The grades, from the best to the worst.
const (
	// Good means that no problem was found.
	Good Grade = "good"
	// Attention means that an administrator should do something.
	Attention Grade = "attention"
	// Bad means that clients cannot write, or that this member cannot tell whether they can.
	Bad Grade = "bad"
)

// gradeOf returns the grade with which the console marks a severity.
func gradeOf(s health.Severity) Grade {
	switch s {
	case health.Critical:
		return Bad
	case health.Warning, health.Notice:
		return Attention
	}
	return Good
}

// Answer is the answer to one question.
type Answer struct {
	Grade Grade  `json:"grade"`
	Text  string `json:"text"`
	// Since is the time that the answer is about. It is empty if there is none.
	Since string `json:"since,omitempty"`
}

// Loss says what would happen if the host of a member died.
type Loss struct {
	Member string `json:"member"`
	Grade  Grade  `json:"grade"`
	Text   string `json:"text"`
}

// Step is something that an administrator should do.
type Step struct {
	// Code is the code of the finding that the step is about.
	Code  health.Code `json:"code"`
	Grade Grade       `json:"grade"`
	Text  string      `json:"text"`
	// Command is the command of pgvigil that does the step, or that shows more. It may be empty.
	Command string `json:"command,omitempty"`
	// Page is the page of the documentation about the step. It may be empty.
	Page string `json:"page,omitempty"`
	// Operation is the operation that does the step, such as "restart", and Member is the member that
	// the operation is about. Both may be empty.
	Operation string `json:"operation,omitempty"`
	Member    string `json:"member,omitempty"`
}

func (s *Server) summarize(v *view) Summary {
	r := health.Judge(v.Snapshot, s.config.Now())
	redundancy := r.Redundancy()
	out := Summary{
		APIVersion: Version, Cluster: v.Cluster, Member: v.Name, Grade: gradeOf(r.Severity), Title: r.Title,
		Leader: v.answerLeader(r), Redundancy: Answer{Grade: gradeOf(redundancy.Severity), Text: redundancy.Text},
		LastChange: s.answerLastChange(v), Losses: []Loss{}, Next: []Step{},
	}
	for _, m := range v.describeMembers() {
		loss := r.Loss(m.Name)
		out.Losses = append(out.Losses, Loss{m.Name, gradeOf(loss.Severity), loss.Text})
	}
	for _, f := range r.Findings {
		out.Next = append(out.Next, Step{f.Code, gradeOf(f.Severity), f.Advice, f.Command, f.Page, f.Operation, f.Member})
	}
	return out
}

// answerLeader says who leads and since when.
func (v *view) answerLeader(r health.Report) Answer {
	leader := r.Leader()
	if leader == "" {
		why := r.Findings[0].Sentence
		return Answer{Grade: Bad, Text: strings.ToUpper(why[:1]) + why[1:] + "."}
	}
	out := Answer{Grade: Good, Text: leader + " is the leader."}
	if h := v.View.History; len(h) > 0 && h[len(h)-1].Value.Leader == leader {
		at := h[len(h)-1].Value.At
		out.Since = formatWallClock(at)
		out.Text = fmt.Sprintf("%s has been the leader since %s.", leader, describeTime(at))
	}
	if r.Severity == health.Critical {
		out.Grade = Bad
		out.Text += " But " + r.Findings[0].Sentence + "."
	}
	return out
}

// describeTime returns a time in Unix nanoseconds as people write it.
func describeTime(unixNano int64) string {
	return time.Unix(0, unixNano).UTC().Format("2 January 2006, 15:04:05 UTC")
}

// answerLastChange says why the last leader replaced the one before, and how long that took.
func (s *Server) answerLastChange(v *view) Answer {
	if v.View == nil {
		return Answer{Grade: Bad, Text: "That is not known."}
	}
	e, found := story.Tell(v.Snapshot, s.eventRecords(), 0)
	if !found {
		return Answer{Grade: Good, Text: "The cluster has had no leader yet."}
	}
	sentences := []string{e.Title + "."}
	if e.GapSeconds != nil {
		sentences = append(sentences, fmt.Sprintf("There was no primary for %.1f s.", *e.GapSeconds))
	}
	text := strings.TrimSpace(strings.Join(append(sentences, e.LostText), " "))
	return Answer{Grade: Good, Text: text, Since: e.At.Format(time.RFC3339Nano)}
}
