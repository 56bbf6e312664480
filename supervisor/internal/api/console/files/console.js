// SPDX-License-Identifier: Apache-2.0

// Starts the console: follows the stream of the supervisor and shows the page that the address names.

import { h, show } from './dom.js'
import { askForReadLogin, openOperation } from './dialog.js'
import { sentence } from './format.js'
import { history, story } from './history.js'
import { member } from './member.js'
import { operations } from './operations.js'
import { overview } from './overview.js'
import { Refusal, ask, follow } from './rest.js'
import { settings } from './settings.js'

// state is everything that the pages show. The stream sends status and summary. The pages read the
// other documents when they need them. stories has the story of each epoch that a page has shown, and
// told has the epochs whose stories are up to date.
const state = { connected: false, problem: '', stories: {} }
const told = new Set()

const timelineDocuments = { leaderships: 'v1/history', operations: 'v1/operations' }
const newest = (n) => () => (state.leaderships ?? []).slice(-n).map((l) => l.epoch)

// documents are what a page needs besides the stream, and epochs are the stories that it needs.
const pages = [
  { path: /^#\/history\/(\d+)$/, name: 'History', show: story, epochs: (epoch) => [Number(epoch)] },
  {
    path: /^#\/history$/,
    name: 'History',
    show: history,
    documents: timelineDocuments,
    epochs: newest(20),
  },
  {
    path: /^#\/settings$/,
    name: 'Settings',
    show: settings,
    documents: { settings: 'v1/settings' },
  },
  { path: /^#\/member\/(.+)$/, name: '', show: member },
  { path: /^/, name: 'Overview', show: overview, documents: timelineDocuments, epochs: newest(5) },
]

function currentPage() {
  const page = pages.find(({ path }) => path.test(location.hash))
  return { ...page, argument: decodeURIComponent(location.hash.match(page.path)[1] ?? '') }
}

function render() {
  const page = currentPage()
  const cluster = state.status?.cluster.name
  // The title stays in sight while the page is hidden, so it must not say what may have changed.
  document.title = state.connected ? `${cluster}: ${state.summary.title}` : (cluster ?? 'pgvigil')
  show(
    document.getElementById('header'),
    h('a', { class: 'name', href: '#/' }, cluster ?? 'pgvigil'),
    h(
      'nav',
      { 'aria-label': 'Pages' },
      [
        ['#/', 'Overview'],
        ['#/history', 'History'],
        ['#/settings', 'Settings'],
      ].map(([href, text]) =>
        h('a', { href, 'aria-current': page.name === text ? 'page' : null }, text),
      ),
    ),
    freshness(),
  )
  if (!state.summary) return
  show(document.getElementById('content'), page.show(state, page.argument))
}

// freshness says whether the page shows the present state.
function freshness() {
  if (!state.connected) return h('p', { class: 'alarm' }, state.problem)
  const { self, verdict } = state.status
  return verdict?.outdated
    ? h('p', { class: 'alarm' }, `This is the last state that ${self.name} knows.`)
    : h('p', { class: 'live' }, `Live from ${self.name}`)
}

// load reads what the current page needs besides the stream.
async function load() {
  const { documents = {}, epochs = () => [], argument } = currentPage()
  await Promise.all(
    Object.entries(documents).map(async ([name, path]) => {
      const answer = await ask(path)
      state[name] =
        { leaderships: answer.history, operations: answer.operations ?? [] }[name] ?? answer
    }),
  ).catch(ignoreRefusal)
  render()
  await Promise.all(
    epochs(argument)
      .filter((epoch) => !told.has(epoch))
      .map(async (epoch) => {
        told.add(epoch)
        try {
          state.stories[epoch] = await ask(`v1/explain?epoch=${epoch}`)
        } catch (error) {
          if (error.status === 404) state.stories[epoch] = { error: error.message }
          else told.delete(epoch)
          ignoreRefusal(error)
        }
      }),
  )
  render()
}

// The stream also notices that the supervisor does not answer, and the page shows it. When the stream
// is back, the page loads everything again.
function ignoreRefusal(error) {
  if (!(error instanceof Refusal)) throw error
}

let before = '' // what the loaded documents depend on, as it was before
let version // the version of pgvigil that sent this page

function receive(name, content) {
  if (name === 'event') {
    told.delete(content.epoch)
    return loadSoon()
  }
  state[name] = content
  if (name !== 'summary') return
  state.connected = true
  version ??= state.status.self.version
  if (version !== state.status.self.version && !document.querySelector('dialog[open]')) {
    return location.reload() // after an upgrade, these scripts may not understand the documents
  }
  const { cluster, operation, restart, reinits, schedule, procedure } = state.status
  const now = JSON.stringify([cluster.epoch, operation, restart, reinits, schedule, procedure])
  // The stream does not say which members use the latest settings.
  if (now !== before || currentPage().show === settings) load()
  before = now
  announce(state.summary.title)
  render()
}

// Several events arrive at the same time when the leader changes.
let timer
function loadSoon() {
  clearTimeout(timer)
  timer = setTimeout(load, 300)
}

// announce tells screen readers when the state of the cluster changes.
function announce(text) {
  show(document.getElementById('announcer'), text)
}

function disconnect(problem) {
  state.connected = false
  state.problem = problem
  render()
}

// While the page is hidden, it does not read the stream.
let hide = new AbortController()
document.addEventListener('visibilitychange', () => {
  if (!document.hidden) return
  hide.abort()
  disconnect('Connecting …')
})
const visible = () =>
  new Promise((resolve) => {
    if (!document.hidden) return resolve()
    document.addEventListener('visibilitychange', resolve, { once: true })
  })
const pause = (time) =>
  new Promise((resolve) => {
    setTimeout(resolve, time)
  })

async function run() {
  for (let tried = false; ; await pause(1000)) {
    await visible()
    hide = new AbortController()
    before = '' // load everything again, because the page may have missed changes
    told.clear()
    try {
      await follow(receive, hide.signal) // the supervisor ends a stream after some time
    } catch (error) {
      if (!(error instanceof Refusal)) reportError(error)
      if (hide.signal.aborted) continue
      if (error.status === 401) {
        await askForReadLogin(tried ? 'The name or the password is wrong.' : '')
        tried = true
        continue
      }
      disconnect(
        `${sentence(error.message)}${state.summary ? ' This is the last known state.' : ''}`,
      )
      announce(state.problem)
    }
  }
}

document.addEventListener('click', (event) => {
  const button = event.target.closest('[data-operation]')
  if (!button) return
  const { operation, member: name, id } = button.dataset
  openOperation(operations[operation], state, { member: name, candidate: name, id })
})
const focusContent = () => document.getElementById('content').focus({ preventScroll: true })
addEventListener('hashchange', () => {
  render()
  load()
  focusContent()
  scrollTo(0, 0)
})
// The address names the page, so this link must not change the address.
document.querySelector('.skip').addEventListener('click', (event) => {
  event.preventDefault()
  focusContent()
})
setInterval(render, 30_000) // "5 minutes ago" changes, too
render()
run()
