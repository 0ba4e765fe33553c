"""http_scopes OPENAPI ADDRESS SCOPE=TOKEN... - calls every route that has an x-scope, with each token and with none."""
import http.client
import json
import re
import sys

with open(sys.argv[1]) as file:
    paths = json.load(file)["paths"]
tokens = dict(argument.split("=", 1) for argument in sys.argv[3:])


def status_of(method, path, token):
    connection = http.client.HTTPConnection(sys.argv[2], timeout=60)
    headers = {"Content-Type": "application/json"} | ({"Authorization": "Bearer " + token} if token else {})
    connection.request(method, re.sub("{.*?}", "0", path), "{}" if method in ("POST", "PUT") else None, headers)
    response = connection.getresponse()
    status = response.status
    if path == "/v1/join-tokens" and b"cannot admit other nodes" in response.read():
        status = 409  # the scope was accepted, and flynode dev has no admission key
    connection.close()
    return status


routes = [(method.upper(), path, operation["x-scope"].split()) for path, methods in paths.items()
          for method, operation in methods.items() if "x-scope" in operation and path != "/v1/live"]  # a WebSocket
assert len(routes) > 40
wrong = []
for method, path, needed in routes:
    for scope, token in [("no token", None), *tokens.items()]:
        status = status_of(method, path, token)
        if token is None:
            right = status == 401
        elif scope not in needed:
            right = status == 403
        elif (method, path) == ("DELETE", "/v1/apps/{name}"):  # its description adds the scope read
            right = status == 403
        elif path == "/v1/ssh-keys" and method != "GET":  # only a login or an admin changes keys
            right = status == 403
        else:  # with one of several scopes, the answer depends on the request
            right = len(needed) > 1 or status not in (401, 403, 429)
        if not right:
            wrong.append(f"{method} {path} with {scope}: {status}")
sys.exit("\n".join(wrong) or 0)
