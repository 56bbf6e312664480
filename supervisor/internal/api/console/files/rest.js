// SPDX-License-Identifier: Apache-2.0

// Talks to the REST interface of the supervisor that serves this page.

// The interface may be below another path if there is a proxy.
const root = new URL('../', document.baseURI)

// readLogin is the login for reading, if the supervisor demands one. It exists only in the memory of
// this page.
let readLogin = ''
export function keepReadLogin(login) {
  readLogin = login
}

// authorization uses a scheme that no browser knows. So the browser never asks for a login itself,
// and never remembers one.
function authorization(login) {
  const text = String.fromCharCode(...new TextEncoder().encode(login))
  return `Pgvigil ${btoa(text)}`.trim()
}

// Refusal says why the supervisor did not do what it was asked. The status is 0 if it did not answer.
export class Refusal extends Error {
  constructor(status, answer) {
    super(answer.error ?? `The supervisor answered with status ${status}.`)
    this.status = status
    this.answer = answer
  }
}

const noAnswer = () => {
  throw new Refusal(0, { error: 'The supervisor does not answer.' })
}

// ask reads a document.
export const ask = (path) => send('GET', path)

// patience is longer than the supervisor waits for the end of an operation.
const patience = 90_000

// send sends a request. The login is used for this request only.
export async function send(method, path, body, login = readLogin) {
  const response = await fetch(new URL(path, root), {
    method,
    cache: 'no-store',
    headers: { 'Authorization': authorization(login), 'Content-Type': 'application/json' },
    body: body && JSON.stringify(body),
    signal: AbortSignal.timeout(patience),
  }).catch(noAnswer)
  const answer = await response.json().catch(() => ({}))
  if (!response.ok) throw new Refusal(response.status, answer)
  return answer
}

// silence is how long the stream may send nothing. The supervisor repeats the status every 2 s.
const silence = 5000

// follow calls receive with the name and the document of each event of the stream. It returns when
// the stream has ended.
export async function follow(receive, signal) {
  const ended = new AbortController()
  const end = () => ended.abort()
  signal.addEventListener('abort', end)
  let timer = setTimeout(end, silence)
  try {
    const response = await fetch(new URL('v1/stream', root), {
      cache: 'no-store',
      signal: ended.signal,
      headers: { 'Authorization': authorization(readLogin) },
    }).catch(noAnswer)
    if (!response.ok) throw new Refusal(response.status, await response.json().catch(() => ({})))
    let text = ''
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader()
    for (;;) {
      const { value, done } = await reader.read().catch(noAnswer)
      if (done) return
      clearTimeout(timer)
      timer = setTimeout(end, silence)
      const events = (text + value).split('\n\n')
      text = events.pop()
      for (const event of events) {
        const [, name, data] = event.match(/^event: (.*)\ndata: (.*)$/) ?? []
        if (name) receive(name, JSON.parse(data))
      }
    }
  } finally {
    clearTimeout(timer)
    signal.removeEventListener('abort', end)
    end() // otherwise the stream would go on after a mistake in receive
  }
}
