// SPDX-License-Identifier: Apache-2.0

// Small parts that several pages use.

import { h } from './dom.js'
import { ago, clock } from './format.js'

const marks = {
  good: ['M4 9.5l3.2 3.2L14 5.5', 'Good'],
  attention: ['M9 4v6M9 13.2v.6', 'Needs attention'],
  bad: ['M5 5l8 8M13 5l-8 8', 'Bad'],
}

// mark shows a grade by its form, its colour and a word for screen readers.
export function mark(grade) {
  const [path, word] = marks[grade] ?? marks.attention
  return h(
    'span',
    { class: `mark ${grade}` },
    h('svg', { viewBox: '0 0 18 18', 'aria-hidden': 'true' }, h('path', { d: path })),
    h('span', { class: 'unseen' }, `${word}: `),
  )
}

// since says how long ago something was. The exact time appears under the pointer.
export const since = (time, words = (span) => `${span} ago`) =>
  time && h('time', { datetime: time, title: clock(time), class: 'soft' }, words(ago(time)))

// act is a button that opens the dialog of an operation.
export const act = (operation, text, { member, id, plain } = {}) =>
  h(
    'button',
    {
      type: 'button',
      class: plain ? 'plain' : null,
      'data-operation': operation,
      'data-member': member,
      'data-id': id,
    },
    text,
  )

// facts lists names with values. It leaves out everything that has no value.
export const facts = (entries) =>
  h(
    'dl',
    { class: 'facts' },
    entries
      .filter(
        ([, value]) =>
          value !== null &&
          value !== undefined &&
          value !== '' &&
          value !== false &&
          value.length !== 0,
      )
      .map(([name, value]) =>
        h('div', { 'data-key': name }, h('dt', null, name), h('dd', null, value)),
      ),
  )

// consoleOf returns the address of the console of another member. It is null if the member's address
// is not one of a web server.
export function consoleOf(member, page = '') {
  try {
    const address = new URL(`${member.api}/ui/`)
    address.hash = page
    return /^https?:$/.test(address.protocol) ? address.href : null
  } catch {
    return null
  }
}

export const memberPage = (name) => `#/member/${encodeURIComponent(name)}`
