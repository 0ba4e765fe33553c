// An app for the tests of ports and of the proxy. It serves HTTP/1.1, or HTTP/2 if H2 is set, at $PORT. At 7000 it
// tells TCP and UDP clients their address and its own name.
const dgram = require('dgram')
const net = require('net')

const self = `${process.env.TEXT} ${process.env.FLY_VM}`
const waiting = []
let dropped = 0

function serve(request, response) {
  response.setHeader('content-type', 'text/html')
  if (request.url === '/stream') { // the rest follows only after /release
    response.write('first line\n')
    waiting.push(response)
  } else if (request.url === '/release') {
    waiting.splice(0).forEach((stream) => stream.end('last line\n'))
    response.end()
  } else if (request.url === '/drop') { // as if the request crashed its worker
    dropped++
    request.resume().on('end', () => request.socket.destroy())
  } else if (request.url === '/dropped') {
    response.end(`${dropped}`)
  } else if (request.url === '/echo') {
    request.pipe(response)
  } else if (request.url === '/headers') {
    response.end(JSON.stringify(request.headers))
  } else {
    response.end(request.url === '/large' ? 'text '.repeat(10000) : self)
  }
}

require(process.env.H2 ? 'http2' : 'http').createServer(serve).listen(process.env.PORT)
net.createServer((client) => {
  client.on('error', () => {})
  client.write(`${client.remoteAddress} ${self}\n`)
  client.pipe(client)
}).listen(7000, '0.0.0.0')
const udp = dgram.createSocket('udp4')
udp.on('message', (_, peer) => udp.send(`${peer.address} ${self}\n`, peer.port, peer.address)).bind(7000)
