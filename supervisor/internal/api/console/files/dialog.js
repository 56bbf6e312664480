// SPDX-License-Identifier: Apache-2.0

// The dialog of an operation. It shows the plan, asks for a login, sends the request and shows the
// result. The dialog forgets the password after each request that succeeds, and when it closes.

import { h, show } from './dom.js'
import { sentence } from './format.js'
import { consoleOf } from './parts.js'
import { keepReadLogin } from './rest.js'

const dialog = document.body.appendChild(h('dialog', { 'aria-labelledby': 'dialog-title' }))
let current = null // the operation that the dialog shows

// Without this, browsers send the login in plain text, and the supervisor refuses it.
const tunnelHelp =
  'This page was not opened over HTTPS, so it can only show. To make changes, use https://, ' +
  'or a tunnel: ssh -L 8008:localhost:8008 HOST, and then http://localhost:8008/ui/'

// openOperation opens the dialog of an operation. context says what the operation is about.
export function openOperation(operation, state, context) {
  current = { operation, state, context, checked: !operation.check }
  const fields = operation.fields?.(state, context) ?? []
  show(dialog)
  show(
    dialog,
    h(
      'form',
      { autocomplete: 'off' },
      h('h2', { id: 'dialog-title' }, operation.title),
      fields.filter((f) => !f.more).map((f) => field(f, context)),
      fields.some((f) => f.more) &&
        h(
          'details',
          null,
          h('summary', null, 'More'),
          fields.filter((f) => f.more).map((f) => field(f, context)),
        ),
      h('div', { class: 'plan', 'aria-live': 'polite' }),
      window.isSecureContext ? loginFields() : h('p', { class: 'alarm' }, tunnelHelp),
      h('p', { class: 'progress', role: 'status' }),
      h('p', { class: 'alarm problem', role: 'alert' }),
      h(
        'div',
        { class: 'buttons' },
        h('button', { type: 'submit' }, operation.check ? 'Check first' : operation.button),
        h('button', { type: 'button', class: 'plain', 'data-close': true }, 'Close'),
      ),
    ),
  )
  dialog.showModal()
  loadPlan()
}

const loginFields = () =>
  h(
    'fieldset',
    { class: 'login' },
    h('legend', null, 'Who asks for this?'),
    h(
      'label',
      null,
      'Name',
      h('input', {
        name: 'user',
        required: true,
        autocomplete: 'off',
        autocapitalize: 'none',
        spellcheck: 'false',
      }),
    ),
    h(
      'label',
      null,
      'Password',
      h('input', { name: 'password', type: 'password', required: true, autocomplete: 'off' }),
    ),
    h(
      'p',
      { class: 'soft' },
      'By default, pgvigil setup creates the user pgvigil. ',
      'Its password is in /etc/pgvigil/api.password on each host.',
    ),
  )

function field(f, context) {
  const chosen = context[f.name] ?? f.value ?? ''
  if (f.type === 'hidden') return h('input', { type: 'hidden', name: f.name, value: chosen })
  if (f.type === 'checkbox')
    return h('label', { class: 'check' }, h('input', { type: 'checkbox', name: f.name }), f.label)
  const control = f.options
    ? h(
        'select',
        { name: f.name },
        f.options.map((option) => {
          const [value, text] = Array.isArray(option) ? option : [option, option]
          return h('option', { value, selected: value === chosen }, text)
        }),
      )
    : h('input', {
        name: f.name,
        type: f.type ?? 'text',
        value: chosen,
        required: f.required,
        spellcheck: 'false',
      })
  return h('label', null, f.label, control)
}

const form = () => dialog.querySelector('form')
const part = (selector) => dialog.querySelector(selector)
const values = () => Object.fromEntries(new FormData(form()))

async function loadPlan() {
  const { operation, state } = current
  const mine = (current.loading = {})
  part('[type=submit]').disabled = true // until the operator can see the plan
  let plan
  try {
    plan = await operation.plan(values())
  } catch (error) {
    plan = { possible: false, sentences: [sentence(error.message, state.status.members)] }
  }
  if (current?.loading !== mine) return // another plan was asked for meanwhile
  const leader = state.status.members.find((m) => m.role === 'leader')
  if (!plan.possible && leader && leader.name !== state.status.self.name)
    return showElsewhere(plan, leader)
  showPlan(plan)
  part('[type=submit]').disabled = !plan.possible || !window.isSecureContext
}

// showElsewhere leads to the leader, because only the leader makes plans for the whole cluster.
function showElsewhere(plan, leader) {
  const address = consoleOf(leader, location.hash)
  showResult([
    h('p', null, plan.sentences),
    address &&
      h(
        'p',
        null,
        h('a', { href: address }, `Open the console of ${leader.name}`),
        ', and ask there.',
      ),
  ])
}

const showPlan = (plan) =>
  show(
    part('.plan'),
    plan.sentences.filter(Boolean).map((text) => h('p', null, text)),
  )

async function submit() {
  const mine = current
  const { operation, state, loading } = mine
  const { user, password, ...given } = values()
  const login = `${user}:${password}`
  const button = part('[type=submit]')
  button.disabled = true
  show(part('.problem'))
  try {
    if (!mine.checked) {
      const plan = await operation.check(given, login)
      if (current !== mine || mine.loading !== loading) return // something else is asked for now
      showPlan(plan)
      mine.checked = true
      show(button, operation.button)
      button.disabled = false
      return
    }
    if (!given.at) show(part('.progress'), operation.waiting)
    const answer = await operation.send(given, login)
    if (current === mine)
      showResult(operation.done ?? sentence(answer.message ?? 'done', state.status.members))
  } catch (error) {
    if (current !== mine) return
    show(part('.progress'))
    show(
      part('.problem'),
      sentence(error.message, state.status.members),
      error.status === 0 &&
        mine.checked &&
        ' The request may have arrived. Look at the overview before you ask again.',
    )
    button.disabled = false
    if (error.status === 401) part('[name=password]').select()
  }
}

function showResult(...text) {
  show(
    dialog,
    h(
      'form',
      null,
      h('h2', { id: 'dialog-title' }, current.operation.title),
      h('div', { class: 'result', role: 'status' }, text),
      h(
        'div',
        { class: 'buttons' },
        h('button', { type: 'button', 'data-close': true, autofocus: true }, 'Close'),
      ),
    ),
  )
  part('button').focus()
}

// askForReadLogin asks for the login that the supervisor demands from readers. It returns when the
// reader has given one.
export function askForReadLogin(problem) {
  return new Promise((resolve) => {
    current = { read: resolve }
    show(dialog)
    show(
      dialog,
      h(
        'form',
        { autocomplete: 'off' },
        h('h2', { id: 'dialog-title' }, 'Log in to read'),
        h(
          'p',
          null,
          'This cluster shows its state only to its users. The page forgets the login when you close it.',
        ),
        loginFields(),
        h('p', { class: 'alarm problem', role: 'alert' }, problem),
        h('div', { class: 'buttons' }, h('button', { type: 'submit' }, 'Log in')),
      ),
    )
    if (!dialog.open) dialog.showModal()
  })
}

dialog.addEventListener('submit', (event) => {
  event.preventDefault()
  if (!current.read) return submit()
  const { user, password } = values()
  keepReadLogin(`${user}:${password}`)
  dialog.close()
})
dialog.addEventListener('change', (event) => {
  if (current.operation && !event.target.closest('.login')) {
    if (current.operation.check) {
      current.checked = false
      show(part('[type=submit]'), 'Check first')
    }
    loadPlan()
  }
})
dialog.addEventListener('click', (event) => {
  if (event.target.closest('[data-close]')) dialog.close()
})
dialog.addEventListener('cancel', (event) => {
  if (current.read) event.preventDefault()
})
dialog.addEventListener('close', () => {
  const { read } = current
  show(dialog) // this removes the password, too
  current = null
  read?.()
})
