// SPDX-License-Identifier: Apache-2.0

// Everything that an operator can ask for. Each operation says what it would do (plan), and which
// request it sends. With check, the supervisor first checks the request with the operator's login.

import { h } from './dom.js'
import { bytes, list, seconds } from './format.js'
import { ask, send } from './rest.js'

const others = (state) => state.status.members.filter((m) => m.role !== 'leader').map((m) => m.name)
const everybody = (state) => state.status.members.map((m) => m.name)
const said = (...sentences) => ({ possible: true, sentences })
const query = (values) =>
  new URLSearchParams(Object.entries(values).filter(([, v]) => v)).toString()

// A datetime-local input has no time zone.
const schedule = (at) => (at ? { scheduled_at: `${at}Z` } : {})
const begin = {
  name: 'at',
  label: 'Begin at this time in UTC (empty: now)',
  type: 'datetime-local',
  more: true,
}

// pending stands for all members that have to restart. No member can have this name.
const pending = '*'

export const operations = {
  switchover: {
    title: 'Switch over',
    button: 'Switch over',
    fields: (state) => [
      {
        name: 'candidate',
        label: 'Next leader',
        options: [['', 'The best standby'], ...others(state)],
      },
      {
        name: 'cut',
        label: 'Go ahead although a pooler cannot hold its clients back',
        type: 'checkbox',
        more: true,
      },
      begin,
    ],
    plan: async ({ candidate }) =>
      planOfSwitchover(await ask(`v1/switchover?${query({ candidate })}`)),
    send: ({ candidate, cut, at }, login) =>
      send('POST', 'switchover', { candidate, cut_clients: Boolean(cut), ...schedule(at) }, login),
    waiting: 'The switchover is under way …',
  },
  failover: {
    title: 'Fail over by hand',
    button: 'Fail over',
    fields: (state) => [
      { name: 'candidate', label: 'Next leader', options: everybody(state) },
      {
        name: 'loss',
        label: 'Go ahead although acknowledged commits may be lost',
        type: 'checkbox',
      },
    ],
    plan: ({ candidate }) =>
      said(
        `${candidate} becomes the leader.`,
        'Do this only if nobody becomes the leader by itself. Without your consent below, the supervisors refuse a member that may lack acknowledged commits.',
      ),
    send: ({ candidate, loss }, login) =>
      send('POST', 'failover', { candidate, accept_data_loss: Boolean(loss) }, login),
    waiting: 'The failover is under way …',
  },
  restart: {
    title: 'Restart PostgreSQL',
    button: 'Restart',
    fields: (state) => [
      {
        name: 'member',
        label: 'Where',
        options: [
          ['', 'On all members'],
          [pending, 'Where a setting waits for it'],
          ...everybody(state),
        ],
      },
      {
        name: 'in_place',
        label: 'Restart the primary without a switchover',
        type: 'checkbox',
        more: true,
      },
      {
        name: 'anyway',
        label: 'Go ahead while no other standby could take over',
        type: 'checkbox',
        more: true,
      },
      begin,
    ],
    plan: async (values) =>
      planOfRestart(await ask(`v1/restart?${query(restartOf(values, 'member'))}`)),
    send: (values, login) => {
      const { members, ...rest } = restartOf(values, 'members')
      return send(
        'POST',
        'v1/restart',
        { ...rest, ...(members ? { members: [members] } : {}), ...schedule(values.at) },
        login,
      )
    },
  },
  reinitialize: {
    title: 'Copy the data anew',
    button: 'Delete and copy',
    fields: (state) => [
      { name: 'member', label: 'Member', options: others(state) },
      { name: 'from', label: 'Copy from', options: [['', 'The best source'], ...everybody(state)] },
    ],
    plan: ({ member, from }) =>
      said(
        `pgvigil stops PostgreSQL of ${member} and deletes its data directory.`,
        `Then ${member} copies the data of ${from || 'another member'}. This may take hours, and ${member} cannot take over meanwhile.`,
      ),
    send: ({ member, from }, login) => send('POST', 'reinitialize', { member, from }, login),
  },
  pause: {
    title: 'Pause the cluster',
    button: 'Pause',
    plan: () =>
      said(
        'The supervisors no longer act by themselves. If the primary fails, nobody takes over until the pause ends.',
      ),
    send: (_, login) => send('PATCH', 'config', { pause: true }, login),
    done: 'The cluster is paused.',
  },
  resume: {
    title: 'End the pause',
    button: 'End the pause',
    plan: () =>
      said(
        'The supervisors act by themselves again. If the primary has failed meanwhile, another member takes over.',
      ),
    send: (_, login) => send('PATCH', 'config', { pause: false }, login),
    done: 'The pause has ended.',
  },
  cancel: {
    title: 'Cancel the operation',
    button: 'Cancel the operation',
    fields: () => [{ name: 'id', type: 'hidden' }],
    plan: () => said('The operation ends, if it is not too late. What it has done already stays.'),
    send: ({ id }, login) => send('DELETE', `v1/operation?${query({ id })}`, undefined, login),
  },
  forget: {
    title: 'Forget a member',
    button: 'Forget it',
    fields: (state) => [{ name: 'member', label: 'Member', options: others(state) }],
    plan: ({ member }) =>
      said(
        `The cluster no longer waits for ${member}. Do this only if its host will not come back.`,
      ),
    check: async ({ member }, login) => {
      await send('DELETE', `v1/members?${query({ member, dry_run: true })}`, undefined, login)
      return said(`The cluster does not need ${member}. It can be forgotten.`)
    },
    send: ({ member }, login) =>
      send('DELETE', `v1/members?${query({ member })}`, undefined, login),
    done: 'The member is forgotten.',
  },
  setting: {
    title: 'Set a parameter for the whole cluster',
    button: 'Set it',
    fields: (state, { id }) => [
      { name: 'name', label: 'Parameter', value: id, required: true },
      {
        name: 'value',
        label: 'Value (empty: remove the parameter)',
        value: state.settings?.parameters[id] ?? '',
      },
      { name: 'reason', label: 'Reason, for the others' },
    ],
    plan: ({ name, value }) =>
      name
        ? said(
            value
              ? `All members use ${name} = ${value}.`
              : `${name} no longer has a value for the whole cluster.`,
            'Each member first checks the value with its own PostgreSQL. If one refuses it, nothing changes.',
          )
        : said('Name a parameter.'),
    check: async (values, login) => {
      await send('PATCH', 'v1/settings', { ...settingOf(values), dry_run: true }, login)
      return said('PostgreSQL here accepts the value.')
    },
    send: (values, login) => send('PATCH', 'v1/settings', settingOf(values), login),
    done: 'The members have accepted the change.',
  },
  dismantle: {
    title: 'Dismantle the cluster',
    button: 'Dismantle it',
    fields: () => [{ name: 'name', label: 'Name of the cluster, to be sure', required: true }],
    plan: () =>
      said(
        'pgvigil leaves all hosts. Only the last primary keeps running, and nobody replaces it any more.',
      ),
    check: async ({ name }, login) => {
      const answer = await send(
        'DELETE',
        `v1/cluster?${query({ name, dry_run: true })}`,
        undefined,
        login,
      )
      return said(
        answer.stop.length > 0 && `PostgreSQL stops on ${list(answer.stop, 'and')}.`,
        `PostgreSQL keeps running on ${answer.keep}.`,
      )
    },
    send: ({ name }, login) => send('DELETE', `v1/cluster?${query({ name })}`, undefined, login),
    done: 'The members are leaving. The overview shows how far they are.',
  },
}

const settingOf = ({ name, value, reason }) => ({
  parameters: { [name]: value === '' ? null : value },
  reason,
})

function restartOf({ member, in_place: inPlace, anyway }, key) {
  const where = member === pending ? { pending: true } : member ? { [key]: member } : {}
  return { ...where, ...(inPlace ? { in_place: true } : {}), ...(anyway ? { anyway: true } : {}) }
}

function planOfSwitchover(f) {
  const unfit = f.unfit.map((u) => `${u.name} could not take over: ${u.why}.`)
  if (!f.possible)
    return { possible: false, sentences: [`This is not possible now: ${f.blocker}.`, ...unfit] }
  return {
    possible: true,
    sentences: [
      `${f.candidate} takes over from ${f.leader}. No commit is lost.`,
      f.receive_lag + f.replay_lag > 0 &&
        `${f.candidate} first has to receive ${bytes(f.receive_lag)} and to apply ${bytes(f.replay_lag)}.`,
      f.poolers.length > 0
        ? `The poolers on ${list(f.poolers, 'and')} hold their clients' transactions back. Other clients lose their connections and have to connect again.`
        : 'Clients lose their connections and have to connect again.',
      f.gap_seconds && `The last time, there was no primary for ${seconds(f.gap_seconds)}.`,
      ...f.hindrances.map((x) => h('span', { class: x.severe ? 'alarm' : null }, `${x.what}.`)),
      ...unfit,
    ],
  }
}

const planOfRestart = (p) =>
  p.possible
    ? said(
        ...p.steps.map(
          (step, i) =>
            `${i + 1}. ${step.action === 'restart' ? 'Restart' : 'Switch over from'} ${step.member}.`,
        ),
        'The next step begins when the member works again.',
        ...(p.hindrances ?? []).map((x) => h('span', { class: x.severe ? 'alarm' : null }, `${x.what}.`)),
      )
    : { possible: false, sentences: [`This is not possible now: ${p.blocker}.`] }
