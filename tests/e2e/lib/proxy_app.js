// Answers each request with JSON that describes it: over HTTP at $PORT and 9000, and over TLS at 8443.
const fs = require('fs')

function serve(request, response) {
  if (request.headers.host.startsWith('loop.') && !request.socket.encrypted) {
    response.writeHead(308, { location: `https://${request.headers.host}${request.url}` })
  }
  request.resume().on('end', () => {
    const { localPort, remoteAddress } = request.socket
    const peer = remoteAddress.replace('::ffff:', '')
    response.end(JSON.stringify({ vm: process.env.FLY_VM, port: localPort, peer, url: request.url, ...request.headers }))
  })
}

process.on('SIGTERM', () => process.exit())
require('https').createServer({ key: fs.readFileSync('tls.txt'), cert: fs.readFileSync('tls.txt') }, serve).listen(8443)
for (const port of [9000, process.env.PORT]) require('http').createServer(serve).listen(port)
