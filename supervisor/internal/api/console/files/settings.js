// SPDX-License-Identifier: Apache-2.0

// The PostgreSQL parameters for the whole cluster.

import { h } from './dom.js'
import { clock } from './format.js'
import { act } from './parts.js'

export function settings({ settings: doc, status }) {
  if (!doc) return [h('h1', null, 'Settings'), h('p', { class: 'soft' }, 'Loading …')]
  const names = Object.keys(doc.parameters).sort()
  const late = doc.members.filter((m) => m.revision !== doc.revision).map((m) => m.name)
  return [
    h('h1', null, 'Settings'),
    h(
      'p',
      { class: 'lead' },
      'PostgreSQL parameters that are set for the whole cluster. All others are in the files of each host.',
    ),
    names.length === 0
      ? h('p', null, 'No parameter is set for the whole cluster.')
      : h(
          'table',
          null,
          h(
            'thead',
            null,
            h(
              'tr',
              null,
              ['Parameter', 'Value', ''].map((text) => h('th', { scope: 'col' }, text)),
            ),
          ),
          h(
            'tbody',
            null,
            names.map((name) =>
              h(
                'tr',
                { 'data-key': name },
                h('th', { scope: 'row' }, h('code', null, name)),
                h('td', { 'data-label': 'Value' }, h('code', null, doc.parameters[name])),
                h('td', null, act('setting', 'Change…', { id: name, plain: true })),
              ),
            ),
          ),
        ),
    late.length > 0 && h('p', { class: 'alarm' }, `Not in use yet on ${late.join(', ')}.`),
    h('div', { class: 'operations' }, act('setting', 'Set a parameter…')),
    h(
      'section',
      null,
      h('h2', null, 'Revisions'),
      doc.revisions.length === 0 && h('p', { class: 'soft' }, 'None yet.'),
      h(
        'ol',
        { class: 'timeline' },
        [...doc.revisions]
          .reverse()
          .map((r) =>
            h(
              'li',
              { 'data-key': r.id },
              h('time', { datetime: r.at }, clock(r.at)),
              h(
                'div',
                null,
                `Revision ${r.number}: ${r.state}`,
                h('div', { class: 'soft' }, [r.reason, r.result, r.by].filter(Boolean).join(' · ')),
              ),
            ),
          ),
      ),
    ),
    h(
      'section',
      null,
      h('h2', null, 'The end of the cluster'),
      h(
        'p',
        null,
        `To dismantle ${status.cluster.name} means that pgvigil leaves the hosts. The data stay, and the last primary keeps running.`,
      ),
      h('div', { class: 'operations' }, act('dismantle', 'Dismantle the cluster…')),
    ),
  ]
}
