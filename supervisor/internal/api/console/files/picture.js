// SPDX-License-Identifier: Apache-2.0

// Draws the cluster: how clients reach the primary, and who receives its WAL. Each member has a row
// that stays in its place, whoever leads. The lines are on the left of the rows.

import { h } from './dom.js'
import { bytes, list } from './format.js'
import { memberPage } from './parts.js'

const gateHeight = 60
const rowHeight = 68
const clientsX = 12
const memberX = 36
const radius = 8

export function picture({ status }) {
  const members = [...status.members].sort((a, b) =>
    a.name.localeCompare(b.name, 'en', { numeric: true }),
  )
  const leader = members.findIndex((m) => m.role === 'leader')
  const y = (i) => gateHeight + rowHeight * i + 26
  return h(
    'figure',
    { class: 'picture', 'data-key': 'picture' },
    h(
      'svg',
      {
        class: 'lines',
        'aria-hidden': 'true',
        width: 76,
        height: gateHeight + rowHeight * members.length,
      },
      clientsLine(leader < 0 ? null : y(leader), isServing(status)),
      members.map((m, i) => i !== leader && leader >= 0 && walLine(y(leader), y(i), m)),
      members.map((m, i) => node(y(i), m)),
    ),
    gate(status),
    h(
      'ol',
      null,
      members.map((m) => row(m, status)),
    ),
    store(status),
    h('figcaption', null, rule(status)),
  )
}

const isServing = (status) => status.verdict?.severity !== 'critical'

// clientsLine leads from the clients to the primary. Without a primary it ends before the members.
function clientsLine(leaderY, serving) {
  const top = 22
  const start = h('rect', { x: clientsX - 5, y: top - 10, width: 10, height: 10, rx: 5 })
  if (leaderY === null || !serving) {
    const end = gateHeight - 12
    return h(
      'g',
      { class: 'broken' },
      start,
      h('path', { d: `M${clientsX} ${top}V${end - 4}` }),
      h('path', { d: `M${clientsX - 4} ${end}l8 8M${clientsX + 4} ${end}l-8 8` }),
    )
  }
  const to = memberX - radius - 5
  return h(
    'g',
    { class: 'clients' },
    start,
    h('path', {
      d: `M${clientsX} ${top}V${leaderY - 10}Q${clientsX} ${leaderY} ${clientsX + 10} ${leaderY}H${to}`,
    }),
    h('path', { d: `M${to - 4} ${leaderY - 4}l4 4l-4 4` }),
  )
}

// walLine leads from the primary to a standby. The line is thick if commits wait for the standby, and
// it is broken if the standby receives nothing.
function walLine(from, to, member) {
  if (member.stale) return null
  const receives = member.state === 'streaming'
  const x = memberX + radius,
    arrow = x + 3
  const bend = x + Math.min(8 + (14 * Math.abs(to - from)) / rowHeight, 44)
  return h(
    'g',
    { class: !receives ? 'wal broken' : member.sync ? 'wal confirmed' : 'wal' },
    h('path', { d: `M${x + 2} ${from}C${bend} ${from} ${bend} ${to} ${arrow} ${to}` }),
    receives && h('path', { d: `M${arrow + 4} ${to - 4}l-4 4l4 4` }),
  )
}

function node(y, member) {
  const works = ['running', 'streaming'].includes(member.state)
  return h(
    'g',
    { class: `node ${member.role === 'leader' ? 'leader' : ''} ${works ? '' : 'down'}` },
    h('circle', { cx: memberX, cy: y, r: radius }),
    !works && h('path', { d: `M${memberX - 3} ${y - 3}l6 6M${memberX + 3} ${y - 3}l-6 6` }),
  )
}

// gate says through what clients come.
function gate(status) {
  const routers = status.plugins.filter((p) => p.kind === 'router')
  const broken = routers.filter((p) => !p.healthy)
  const address = routers
    .map((p) => p.message?.match(/\b\d+\.\d+\.\d+\.\d+\b|\b[0-9a-f:]+::[0-9a-f:]*/)?.[0])
    .find(Boolean)
  return h(
    'div',
    { class: 'gate' },
    h(
      'div',
      null,
      h('strong', null, 'Clients'),
      ' ',
      h('span', { class: 'soft' }, address && `at ${address}`),
    ),
    broken.length > 0
      ? h(
          'div',
          { class: 'alarm' },
          `without ${list(
            broken.map((p) => p.name),
            'and',
          )} of ${status.self.name}`,
        )
      : h(
          'div',
          { class: 'soft' },
          routers.length > 0
            ? `through ${list(
                routers.map((p) => p.name),
                'and',
              )}`
            : 'connect to PostgreSQL directly',
        ),
  )
}

function row(member, status) {
  const roles = { leader: 'primary', replica: 'standby', primary: 'primary without leadership' }
  const remarks = [
    member.pending_restart?.length > 0 && 'restart pending',
    member.nofailover && 'never leads',
    member.warnings?.length > 0 && 'has a warning',
  ].filter(Boolean)
  return h(
    'li',
    { 'data-key': member.name },
    h(
      'div',
      null,
      h('a', { href: memberPage(member.name) }, member.name),
      ' ',
      h(
        'span',
        { class: 'role' },
        [!member.stale && roles[member.role], ...remarks].filter(Boolean).join(', '),
      ),
    ),
    h('div', { class: 'address' }, member.host),
    h(
      'div',
      { class: describe(member, status).alarm ? 'alarm' : 'soft' },
      describe(member, status).text,
    ),
    h('div', { class: 'here' }, member.name === status.self.name && 'you are here'),
  )
}

// describe says in a few words what a member does for the cluster.
function describe(member, status) {
  if (member.stale) return { alarm: true, text: 'silent' }
  if (member.role === 'leader') {
    return isServing(member)
      ? { text: 'accepts writes' }
      : { alarm: true, text: `PostgreSQL is ${member.state}` }
  }
  if (member.state !== 'streaming')
    return { alarm: true, text: `${member.state}, receives nothing` }
  // Under load, a standby always has some WAL to replay.
  const behind = member.replay_lag >= 1e6 ? `${bytes(member.replay_lag)} behind` : 'up to date'
  if (!status.cluster.quorum) return { text: behind }
  return { text: `${member.sync ? 'confirms commits' : 'no commit waits for it'}, ${behind}` }
}

function store(status) {
  const plugin = status.plugins.find((p) => p.kind === 'dcs')
  if (!plugin) return null
  const { answering, all } = plugin.servers ?? {}
  return h(
    'div',
    { class: 'store' },
    all &&
      h(
        'svg',
        { width: 14 * all, height: 12, 'aria-hidden': 'true' },
        Array.from({ length: all }, (_, i) =>
          h('rect', {
            x: 14 * i + 1,
            y: 1,
            width: 10,
            height: 10,
            rx: 2,
            class: i < answering ? 'up' : 'down',
          }),
        ),
      ),
    h('strong', null, plugin.name),
    ' ',
    h(
      'span',
      { class: plugin.healthy && answering === all ? 'soft' : 'alarm' },
      all && plugin.healthy ? `${answering} of ${all} servers answer` : plugin.message,
    ),
  )
}

// rule says what a commit waits for.
function rule({ cluster }) {
  const q = cluster.quorum
  if (!q) return 'A commit waits for no standby.'
  if (q.k === 0) return 'No standby confirms commits now.'
  return q.k === q.standbys.length
    ? `A commit waits for ${list(q.standbys, 'and')}.`
    : `A commit waits for any ${q.k} of ${list(q.standbys, 'and')}.`
}
