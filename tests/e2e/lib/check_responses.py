"""check_responses OPENAPI RECORD - compares recorded HTTP responses with the API's description.

A record has five fields, each ended by NUL: method, URL path with its query, status, content type, and a JSON body.
"""
import json
import re
import sys
from urllib.parse import urlsplit

TYPES = {"object": dict, "array": list, "string": str, "boolean": bool, "null": type(None), "integer": int,
         "number": (int, float)}
LIMITS = {"minimum": lambda value, limit: value >= limit, "maximum": lambda value, limit: value <= limit}
SIZES = {"maxLength": (str, 1), "maxItems": (list, 1), "minItems": (list, -1), "maxProperties": (dict, 1)}
KNOWN = {"$ref", "type", "enum", "const", "oneOf", "anyOf", "allOf", "properties", "required", "additionalProperties",
         "items", "pattern", "format", "description", "default", "deprecated", "examples", "writeOnly", *LIMITS, *SIZES}
with open(sys.argv[1]) as file:
    api = json.load(file)


def follow(node):
    while "$ref" in node:
        path, node = node["$ref"], api
        for name in path.split("/")[1:]:
            node = node[name]
    return node


def has_type(value, name):
    return isinstance(value, TYPES[name]) and isinstance(value, bool) == (name == "boolean")


def check_object(schema, value, where):
    yield from (f"{where} lacks {name}" for name in schema.get("required", ()) if name not in value)
    for name, member in value.items():
        rule = schema.get("properties", {}).get(name, schema.get("additionalProperties", True))
        if rule is False:
            yield f"{where}.{name} is not described"
        elif rule is not True:
            yield from check(rule, member, f"{where}.{name}")


def check(schema, value, where):
    schema = follow(schema)
    types = schema.get("type", list(TYPES))
    yield from (f"{where}: this check does not know the keyword {name}" for name in schema.keys() - KNOWN)
    if not any(has_type(value, name) for name in ([types] if isinstance(types, str) else types)):
        yield f"{where} is {json.dumps(value)[:40]}, not of type {types}"
        return
    if value not in schema.get("enum", [value]) or value != schema.get("const", value):
        yield f"{where} has the unlisted value {json.dumps(value)[:40]}"
    for name, holds in LIMITS.items():
        if name in schema and has_type(value, "number") and not holds(value, schema[name]):
            yield f"{where} is beyond its {name}"
    for name, (kind, sign) in SIZES.items():
        if name in schema and isinstance(value, kind) and sign * len(value) > sign * schema[name]:
            yield f"{where} is beyond its {name}"
    if isinstance(value, str) and not re.search(schema.get("pattern", ""), value):
        yield f"{where} does not match its pattern"
    for part in schema.get("allOf", ()):
        yield from check(part, value, where)
    for name in {"oneOf", "anyOf"} & schema.keys():
        faults = [list(check(choice, value, where)) for choice in schema[name]]
        if all(faults):
            yield f"{where} fits no choice: " + "; ".join(each[0] for each in faults)
        elif name == "oneOf" and faults.count([]) > 1:
            yield f"{where} fits several choices"
    if isinstance(value, dict):
        yield from check_object(schema, value, where)
    for item in value if isinstance(value, list) and "items" in schema else ():
        yield from check(schema["items"], item, where + "[]")


def find_route(method, path):
    """A fixed part of a path takes precedence over a parameter."""
    parts = path.split("/")
    fitting = [route for route, methods in api["paths"].items() if method in methods and route.count("/") == path.count("/")
               and all(own == part or (own[:1] == "{" and part) for own, part in zip(route.split("/"), parts))]
    return min(fitting, key=lambda route: route.count("{"), default=None)


def check_response(method, url, status, media, body):
    path = re.sub("/+", "/", urlsplit(url).path).rstrip("/")
    route = find_route(method.lower(), path)
    media = media.split(";")[0].strip()
    where = f"{method} {route or path} {status}"
    if route is None:  # a file of the dashboard, or an error about the path itself
        if media == "application/json" and status >= "400":
            yield from check(api["components"]["schemas"]["Error"], json.loads(body), where + ": body")
        elif media == "application/json" and path.startswith("/v1/"):
            yield f"{where}: the route is not described"
        return
    responses = api["paths"][route][method.lower()]["responses"]
    response = responses.get(status, responses.get("default"))
    if response is None:
        yield f"{where}: the status is not described"
        return
    content = follow(response).get("content", {})
    if media and media not in content:
        yield f"{where}: the content type {media} is not described"
    elif media == "application/json" and "schema" in content[media]:
        yield from check(content[media]["schema"], json.loads(body), where + ": body")


with open(sys.argv[2], errors="replace", newline="") as file:
    fields = file.read().split("\0")
records = set(zip(*(fields[i::5] for i in range(5))))
faults = sorted({fault for record in records if record[0] != "HEAD" for fault in check_response(*record)})
sys.stderr.writelines(f"openapi.json: {fault}\n" for fault in faults)
sys.exit(bool(faults))
