// SPDX-License-Identifier: Apache-2.0

// The first page: five questions with their answers, the picture of the cluster, and what happened
// last.

import { h } from './dom.js'
import { clock, list } from './format.js'
import { picture } from './picture.js'
import { act, mark, memberPage, since } from './parts.js'
import { timeline } from './history.js'

export function overview(state) {
  const { summary, status } = state
  return [
    h('h1', null, summary.grade !== 'good' && mark(summary.grade), summary.title),
    underWay(status),
    h(
      'div',
      { class: 'columns' },
      h(
        'section',
        { class: 'answers', 'aria-label': 'Five questions' },
        question('Who leads?', [
          sentence(summary.leader),
          since(summary.leader.since, (t) => `(${t})`),
        ]),
        question('Is everything redundant right now?', sentence(summary.redundancy)),
        question(
          'What would happen if a host died?',
          h(
            'ul',
            { class: 'losses' },
            summary.losses.map((loss) =>
              h(
                'li',
                { 'data-key': loss.member },
                h('a', { href: memberPage(loss.member) }, loss.member),
                ' ',
                sentence(loss),
              ),
            ),
          ),
        ),
        question('Why did the leader change last, and how long did it take?', [
          sentence(summary.last_change),
          since(summary.last_change.since),
          ' ',
          summary.last_change.since &&
            h('a', { href: `#/history/${status.cluster.epoch}` }, 'The whole story'),
        ]),
        question('What should I do next?', next(summary)),
      ),
      h('section', { 'aria-label': 'The cluster' }, picture(state), operations(status)),
    ),
    h(
      'section',
      null,
      h('h2', null, 'Lately'),
      timeline(state, 5),
      h('p', null, h('a', { href: '#/history' }, 'All of the history')),
    ),
  ]
}

const question = (text, ...answer) =>
  h('div', { class: 'question', 'data-key': text }, h('h2', null, text), h('div', null, answer))

const sentence = (answer) => [answer.grade === 'good' ? null : mark(answer.grade), answer.text, ' ']

function next({ next: steps }) {
  if (steps.length === 0) return 'Nothing.'
  return h(
    'ol',
    { class: 'steps' },
    steps.map((step) =>
      h(
        'li',
        { 'data-key': step.text },
        mark(step.grade),
        step.text,
        h(
          'div',
          { class: 'help' },
          step.operation &&
            act(step.operation, labels[step.operation] ?? step.operation, {
              member: step.member,
              plain: true,
            }),
          step.command && h('code', null, step.command),
          step.page &&
            h(
              'span',
              { class: 'soft' },
              `docs/${step.page.replace('#', ', ').replaceAll('-', ' ')}`,
            ),
        ),
      ),
    ),
  )
}

const labels = { resume: 'End the pause…', restart: 'Restart…', forget: 'Forget it…' }

// underWay shows the operations that have not ended, each with a way to cancel it.
export function underWay(status) {
  const { procedure, operation, restart, reinits, schedule } = status
  const all = [procedure, operation, restart, ...reinits, ...schedule].filter(
    (op) => op && ['pending', 'scheduled'].includes(op.state),
  )
  return (
    all.length > 0 &&
    h(
      'ul',
      { class: 'under-way' },
      all.map((op) =>
        h(
          'li',
          { 'data-key': op.id },
          describeOperation(op),
          ' ',
          act('cancel', 'Cancel…', { id: op.id, plain: true }),
        ),
      ),
    )
  )
}

function describeOperation(op) {
  const done = op.steps?.filter((step) => step.done).length
  const about = op.steps
    ? ` of ${list(
        op.steps.map((step) => step.member),
        'and',
      )}`
    : `${op.from ? ` from ${op.from}` : ''}${op.to ? ` to ${op.to}` : ''}`
  const what = op.description ?? op.kind + about
  if (op.state === 'scheduled') return `Scheduled: ${what}, at ${clock(op.scheduled_at)}`
  if (op.result) return `Under way: ${what}, ${op.result}`
  return `Under way: ${what}${op.steps ? `, ${done} of ${op.steps.length} steps done` : ''}`
}

function operations({ cluster }) {
  return h(
    'div',
    { class: 'operations' },
    cluster.leader ? act('switchover', 'Switch over…') : act('failover', 'Fail over…'),
    act('restart', 'Restart PostgreSQL…'),
    cluster.paused ? act('resume', 'End the pause…') : act('pause', 'Pause…'),
  )
}
