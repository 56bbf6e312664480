// SPDX-License-Identifier: Apache-2.0

// The timeline of leaderships and operations, and the story of one change of the leader.

import { h } from './dom.js'
import { clock, precise, seconds, sentence } from './format.js'
import { since } from './parts.js'

export const history = (state) => [
  h('h1', null, 'History'),
  h('p', { class: 'lead' }, 'Who led, and what operators asked for. The newest is at the top.'),
  timeline(state),
]

// timeline lists leaderships and operations, the newest first.
export function timeline({ leaderships, operations, stories }, most = Infinity) {
  if (!leaderships) return h('p', { class: 'soft' }, 'Loading …')
  const entries = [
    ...leaderships.map((l, i) => ({
      at: l.at,
      key: `epoch ${l.epoch}`,
      ...describeLeadership(l, leaderships[i - 1], stories[l.epoch]),
    })),
    // A switchover that has succeeded is there already, as a leadership.
    ...(operations ?? [])
      .filter((op) => op.state !== 'done' || !['switchover', 'failover'].includes(op.kind))
      .map((op) => ({ at: op.at, key: op.id, ...describeOperation(op) })),
  ]
    .sort((a, b) => new Date(b.at) - new Date(a.at))
    .slice(0, most)
  if (entries.length === 0) return h('p', { class: 'soft' }, 'Nothing yet.')
  return h(
    'ol',
    { class: 'timeline' },
    entries.map((entry) =>
      h(
        'li',
        { 'data-key': entry.key, class: entry.class },
        h('time', { datetime: entry.at }, clock(entry.at)),
        h('div', null, entry.text, h('div', { class: 'soft' }, entry.more)),
      ),
    ),
  )
}

function describeLeadership(l, before, told) {
  const text =
    before && before.leader !== l.leader
      ? `${l.leader} replaced ${before.leader}`
      : `${l.leader} became the leader`
  return {
    class: ['switchover', 'restart', 'shutdown', 'first leader'].includes(l.cause)
      ? 'change'
      : 'change unplanned',
    text: h('a', { href: `#/history/${l.epoch}` }, text),
    more: [
      told?.phases?.length > 0 &&
        h(
          'div',
          { class: 'brief' },
          phaseBar(told.phases),
          `No primary for ${seconds(told.gap_seconds)}: ${told.phases.map((p) => `${p.name} ${seconds(p.seconds)}`).join(', ')}`,
        ),
      [l.cause, `epoch ${l.epoch}`, l.rule && `rule ${l.rule}`, l.reason]
        .filter(Boolean)
        .join(' · '),
    ],
  }
}

const describeOperation = (op) => ({
  class: ['failed', 'missed'].includes(op.state) ? 'unplanned' : '',
  text: `${capital(op.description ?? op.kind)}: ${op.state}`,
  more: [op.result, op.by && `asked for by ${op.by}`].filter(Boolean).join(' · '),
})

const capital = (text) => text.charAt(0).toUpperCase() + text.slice(1)

// story tells one change of the leader.
export function story({ stories }, epoch) {
  const e = stories[epoch]
  if (!e?.title) {
    return [
      h('h1', null, `Epoch ${epoch}`),
      h('p', { class: 'soft' }, e?.error ? sentence(e.error) : 'Loading …'),
    ]
  }
  return [
    h('p', { class: 'back' }, h('a', { href: '#/history' }, 'History')),
    h('h1', null, `${e.title}.`),
    h('p', { class: 'lead' }, `${clock(e.at)}, `, since(e.at), `, epoch ${e.epoch}`),
    gap(e),
    e.sentences.length > 0 &&
      h(
        'div',
        { class: 'prose' },
        e.sentences.map((text) =>
          h('p', { class: text === e.lost_text && e.lost === 'possible' ? 'alarm' : null }, text),
        ),
      ),
    e.steps?.length > 0 &&
      h(
        'ol',
        { class: 'timeline precise' },
        e.steps.map((step) =>
          h(
            'li',
            null,
            h('time', { datetime: step.at }, precise(step.at, e.at)),
            h('div', null, step.text),
          ),
        ),
      ),
    e.missing.length > 0 &&
      h('p', { class: 'soft' }, `There is no record from ${e.missing.join(', ')}.`),
  ]
}

// gap shows the time without a primary, divided into its phases.
const gap = (e) =>
  e.phases.length > 0 &&
  h(
    'section',
    { class: 'gap', 'aria-label': 'The time without a primary' },
    h('p', null, h('strong', null, seconds(e.gap_seconds)), ' without a primary'),
    phaseBar(e.phases),
    h(
      'ol',
      null,
      e.phases.map((phase, i) =>
        h(
          'li',
          { class: `phase${i % 3}`, title: phase.text },
          phase.name,
          ' ',
          h('strong', null, seconds(phase.seconds)),
        ),
      ),
    ),
  )

function phaseBar(phases) {
  const total = phases.reduce((sum, phase) => sum + phase.seconds, 0) || 1
  let x = 0
  return h(
    'svg',
    { viewBox: '0 0 1000 10', preserveAspectRatio: 'none', 'aria-hidden': 'true' },
    phases.map((phase, i) => {
      const width = (1000 * phase.seconds) / total
      x += width
      return h('rect', {
        x: x - width,
        y: 0,
        width: Math.max(width - 4, 2),
        height: 10,
        class: `phase${i % 3}`,
      })
    }),
  )
}
