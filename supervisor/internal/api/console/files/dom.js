// SPDX-License-Identifier: Apache-2.0

// Creates and updates elements. Everything that comes from the cluster becomes text, never HTML.

const svgTags = new Set(['svg', 'g', 'path', 'circle', 'rect', 'line'])

// h creates an element. Children are elements, texts, or lists of these. Null and false are left out.
export function h(tag, attributes, ...children) {
  const element = svgTags.has(tag)
    ? document.createElementNS('http://www.w3.org/2000/svg', tag)
    : document.createElement(tag)
  for (const [name, value] of Object.entries(attributes ?? {})) {
    if (value !== null && value !== undefined && value !== false) {
      element.setAttribute(name, value === true ? '' : value)
    }
  }
  element.append(...contents(children))
  return element
}

const contents = (children) =>
  children
    .flat(Infinity)
    .filter((child) => child !== null && child !== undefined && child !== false)

// show makes the children of an element equal to new ones. It changes only what differs. So the
// keyboard focus, a selection and the place on the page stay when new facts arrive.
export function show(parent, ...children) {
  const wanted = contents(children).map((child) =>
    child instanceof Node ? child : document.createTextNode(child),
  )
  wanted.forEach((next, i) => {
    const old = parent.childNodes[i]
    if (!old) parent.append(next)
    else if (!isSameKind(old, next)) old.replaceWith(next)
    else if (old.nodeType === Node.TEXT_NODE) {
      if (old.data !== next.data) old.data = next.data
    } else {
      copyAttributes(next, old)
      show(old, [...next.childNodes])
    }
  })
  while (parent.childNodes.length > wanted.length) parent.lastChild.remove()
}

const isSameKind = (a, b) => a.nodeName === b.nodeName && a.dataset?.key === b.dataset?.key

function copyAttributes(from, to) {
  for (const { name } of [...to.attributes]) {
    // The reader opens and closes details.
    if (!from.hasAttribute(name) && name !== 'open') to.removeAttribute(name)
  }
  for (const { name, value } of from.attributes) {
    if (to.getAttribute(name) !== value) to.setAttribute(name, value)
  }
}
