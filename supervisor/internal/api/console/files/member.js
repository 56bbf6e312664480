// SPDX-License-Identifier: Apache-2.0

// The page of one member.

import { h } from './dom.js'
import { bytes, clock, list, seconds, version } from './format.js'
import { act, consoleOf, facts, mark, memberPage } from './parts.js'

export function member({ status, summary }, name) {
  const m = status.members.find((other) => other.name === name)
  if (!m) return [h('h1', null, name), h('p', null, 'The cluster has no member with this name.')]
  const loss = summary.losses.find((other) => other.member === name)
  const isHere = name === status.self.name
  return [
    h('p', { class: 'back' }, h('a', { href: '#/' }, 'Overview')),
    h('h1', null, name),
    h('p', { class: 'lead' }, lead(m)),
    buttons(m, status),
    h(
      'div',
      { class: 'columns even' },
      h(
        'section',
        null,
        h('h2', null, 'PostgreSQL'),
        facts([
          ['State', m.state],
          ['Message', m.message],
          ['Address', `${m.host}:${m.port}`],
          ['Version', version(m.server_version)],
          ['Started', isHere && clock(status.self.postgres?.started_at)],
          ['Timeline', m.timeline],
          ['WAL position', h('code', null, m.lsn)],
          [
            'Behind the leader',
            m.replay_lag !== null && m.replay_lag !== undefined && bytes(m.replay_lag),
          ],
          ['Receives WAL from', m.upstream && h('a', { href: memberPage(m.upstream) }, m.upstream)],
          [
            'Confirms commits',
            status.cluster.quorum && m.role === 'replica' && (m.sync ? 'yes' : 'no'),
          ],
          ['Restart pending for', m.pending_restart && list(m.pending_restart, 'and')],
          [
            'Data directory',
            isHere &&
              status.self.postgres?.data_dir &&
              h('code', null, status.self.postgres.data_dir),
          ],
          ['Replication slots', isHere && status.self.postgres?.slots?.join(', ')],
          ['Advice', isHere && status.self.postgres?.advice],
        ]),
      ),
      h(
        'section',
        null,
        h('h2', null, 'Host'),
        facts([
          ['If it died', loss?.text],
          ['pgvigil', m.version],
          ['Priority', m.priority],
          [
            'Tags',
            Object.entries(m.tags ?? {})
              .map(([tag, value]) => `${tag}=${value}`)
              .join(', '),
          ],
          ['Differs from the leader in', m.differing_settings && list(m.differing_settings, 'and')],
          ['Sets by itself', m.own_parameters && list(m.own_parameters, 'and')],
          [
            'Warnings',
            m.warnings?.length > 0 &&
              h(
                'ul',
                { class: 'alarm' },
                m.warnings.map((text) => h('li', null, text)),
              ),
          ],
          ...(isHere ? ownFacts(status.self) : []),
        ]),
      ),
    ),
    isHere ? [plugins(status), decision(status)] : elsewhere(m),
  ]
}

function lead(m) {
  if (m.stale) return 'Nobody has heard of its supervisor for a while.'
  if (m.role === 'leader') return 'The primary. It accepts writes.'
  if (m.state === 'streaming') return 'A standby. It receives all changes from the leader.'
  return 'It does not take part in replication now.'
}

function buttons(m, { cluster }) {
  const leads = m.role === 'leader'
  return h(
    'div',
    { class: 'operations' },
    !leads &&
      cluster.leader &&
      !m.nofailover &&
      !m.stale &&
      act('switchover', 'Make it the leader…', { member: m.name }),
    !leads && !cluster.leader && act('failover', 'Make it the leader…', { member: m.name }),
    !m.stale && act('restart', 'Restart PostgreSQL…', { member: m.name }),
    !leads && !m.stale && act('reinitialize', 'Copy its data anew…', { member: m.name }),
    m.stale && act('forget', 'Forget it…', { member: m.name }),
  )
}

const ownFacts = (self) => [
  [
    'Disks',
    self.disks?.length > 0 &&
      h(
        'ul',
        { class: 'disks' },
        self.disks.map((disk) => {
          const full = 1 - disk.free_bytes / disk.total_bytes
          return h(
            'li',
            null,
            h(
              'svg',
              { viewBox: '0 0 100 6', preserveAspectRatio: 'none', 'aria-hidden': 'true' },
              h('rect', { width: 100, height: 6, class: 'all' }),
              h('rect', { width: 100 * full, height: 6, class: full > 0.9 ? 'full' : 'used' }),
            ),
            `${Math.round(100 * full)} % full, ${bytes(disk.free_bytes)} free `,
            h('code', null, disk.path),
          )
        }),
      ),
  ],
  [
    'Leadership',
    self.hold.valid &&
      !self.hold.indefinite &&
      `lasts ${seconds(self.hold.seconds_left)} without renewal`,
  ],
  ['Deadman', self.deadman.present && (self.deadman.armed ? 'armed' : 'ready')],
  ['Watchdog', self.watchdog.mode + (self.watchdog.armed ? ', armed' : '')],
]

const plugins = (status) =>
  h(
    'section',
    null,
    h('h2', null, 'Plugins'),
    h(
      'table',
      null,
      h(
        'thead',
        null,
        h(
          'tr',
          null,
          ['Plugin', 'State', 'Restarts', 'Version'].map((text) => h('th', { scope: 'col' }, text)),
        ),
      ),
      h(
        'tbody',
        null,
        status.plugins.map((p) =>
          h(
            'tr',
            { 'data-key': p.name },
            h('th', { scope: 'row' }, p.name),
            h(
              'td',
              { 'data-label': 'State' },
              mark(p.healthy ? 'good' : 'bad'),
              [p.message, p.remark].filter(Boolean).join('. ') ||
                (p.healthy ? 'works' : 'does not work'),
            ),
            h('td', { 'data-label': 'Restarts' }, p.restarts),
            h('td', { 'data-label': 'Version' }, p.version),
          ),
        ),
      ),
    ),
  )

const decision = ({ decision: d }) =>
  h(
    'section',
    null,
    h('h2', null, 'What its supervisor does'),
    h('p', null, d.sentence, ' ', h('span', { class: 'soft' }, `Rule ${d.rule}`)),
    h(
      'details',
      null,
      h('summary', null, 'Conditions'),
      h(
        'ul',
        { class: 'conditions' },
        d.conditions.map((c) => h('li', null, c.holds ? 'yes ' : 'no ', c.name)),
      ),
    ),
  )

function elsewhere(m) {
  const address = consoleOf(m, memberPage(m.name))
  return h(
    'p',
    { class: 'soft' },
    `Only the supervisor of ${m.name} knows its plugins, disks and slots. `,
    address && h('a', { href: address }, `Open the console of ${m.name}`),
  )
}
