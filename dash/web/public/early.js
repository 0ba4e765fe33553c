/*
 * early - asks for what the page shows first while the page's own script is still on its way: the live
 * socket, the fleet, the apps, the checks, the VMs, and the numbers of as many machines as are shown by name.
 * src/core/early.ts takes the answers; what is not there by then is waited for.
 */
const LOOK_MAX = 512

// Browsers send a cookie to all ports of a host, but keep storage for each port. So the session's cookie has a path
// that only this storage knows, and no app on another port can ask for it.
function choosePrefix() {
  const digits = Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) => byte.toString(16).padStart(2, '0'))
  const fresh = `/s/${digits.join('')}`
  try {
    return (localStorage['flylight.prefix'] ??= fresh)
  } catch {
    return fresh // the session then ends with the page
  }
}
const prefix = choosePrefix()
const socket = new WebSocket(`${location.protocol === 'https:' ? 'wss' : 'ws'}://${location.host}${prefix}/v1/live`)
const heard = []
const ask = (path) => [path, fetch(prefix + path, { cache: 'no-store', signal: AbortSignal.timeout(15000) })]
const answers = new Map([ask('/v1/vms?limit=500'), ask('/v1/apps?events=12&all=true'), ask('/v1/checks')])
socket.binaryType = 'arraybuffer'
socket.onmessage = ({ data }) => {
  // the fleet is asked for after the hello: no frame is lost between them
  if (heard.push(data) === 1) {
    answers.set(...ask('/v1/fleet'))
    socket.send(JSON.stringify({ t: 'look', machines: Array.from({ length: LOOK_MAX }, (_, i) => i) }))
  }
}
window.early = { prefix, socket, heard, answers }
