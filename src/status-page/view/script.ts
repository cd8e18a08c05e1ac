// The script in the browser. It fetches the page every two seconds and patches what has changed, which preserves focus, selection and
// scroll position. The server renders everything but the banner for its own silence, so the page also works without it.
import { shape } from './shapes.js'

export const SCRIPT: string = `'use strict'
const EVERY_MS = 2000
const LATE_MS = 4000
const TIMEOUT_MS = 10000
const live = document.getElementById('live')
const button = document.getElementById('pause')
const icon = document.querySelector('link[rel=icon]')
const shown = document.querySelector('main').dataset
// fetch() rejects a URL that contains a password.
const address = new URL(location.pathname + location.search, location.origin)
let isPaused = false
let timer
const lost = document.createElement('section')
lost.className = 'verdict bad'
lost.setAttribute('role', 'alert')
lost.innerHTML = '${shape('bad').text}<div><h2></h2><p></p><p class="note"></p></div>'

function takeOver(old, fresh) {
  if (old.nodeType !== fresh.nodeType || old.nodeName !== fresh.nodeName) return old.replaceWith(fresh)
  if (old.nodeType !== Node.ELEMENT_NODE) {
    if (old.data !== fresh.data) old.data = fresh.data
    return
  }
  for (const { name } of [...old.attributes]) if (!fresh.hasAttribute(name)) old.removeAttribute(name)
  for (const { name, value } of fresh.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value)
  const [before, after] = [[...old.childNodes], [...fresh.childNodes]]
  after.forEach((child, at) => (at < before.length ? takeOver(before[at], child) : old.append(child)))
  before.slice(after.length).forEach((child) => child.remove())
}

function setText(element, text) {
  if (element.textContent !== text) element.textContent = text
}

function showMode() {
  setText(live, isPaused ? 'Paused' : lost.isConnected ? 'Not live' : 'Live')
  document.body.classList.toggle('stale', lost.isConnected)
}

function showStale() {
  const [advice, note] = lost.querySelectorAll('p')
  const elsewhere = shown.others && " To see the cluster, open another member's status page, such as that of " + shown.others + '.'
  setText(lost.querySelector('h2'), "No answer from '" + shown.id + "', which serves this page")
  setText(advice, 'It may have stopped, or be unreachable from here.' + elsewhere)
  setText(note, 'Below is the state at ' + shown.time + '. Trying again.')
  if (!lost.isConnected) document.querySelector('main').before(lost)
  document.title = 'No answer – ' + shown.id
  icon.href = icon.dataset.lost
  showMode()
}

async function look() {
  clearTimeout(timer)
  if (document.hidden) return
  // A frozen server doesn't fail the request, and the page must not claim to be live meanwhile.
  const late = setTimeout(showStale, LATE_MS)
  try {
    const options = { headers: { Accept: 'text/html' }, cache: 'no-store', signal: AbortSignal.timeout(TIMEOUT_MS) }
    const answer = await fetch(address, options)
    if (!answer.ok) throw new Error('HTTP ' + answer.status)
    const fresh = new DOMParser().parseFromString(await answer.text(), 'text/html')
    const main = fresh.querySelector('main')
    if (main === null) throw new Error('another page')
    // A paused page keeps its content, and asks only to learn whether its node still answers.
    if (!isPaused) {
      // Another release answered, and its page may need a different script.
      if (main.dataset.page !== shown.page) return location.reload()
      takeOver(document.querySelector('main'), main)
    }
    document.title = fresh.title
    takeOver(icon, fresh.querySelector('link[rel=icon]'))
    lost.remove()
    showMode()
  } catch {
    showStale()
  }
  clearTimeout(late)
  clearTimeout(timer)
  timer = setTimeout(look, EVERY_MS)
}

button.hidden = false
button.addEventListener('click', () => {
  isPaused = !isPaused
  button.textContent = isPaused ? 'Resume' : 'Pause'
  showMode()
  if (!isPaused) void look()
})
document.addEventListener('visibilitychange', () => void look())
showMode()
timer = setTimeout(look, EVERY_MS)
`
