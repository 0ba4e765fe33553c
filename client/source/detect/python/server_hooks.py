# Changes the defaults of Python's web servers, so that they suit visitors behind the proxy.
#
# This file becomes a part of the sitecustomize module in an app's start script (python_serving.c). It must run on
# every Python 3 that an app may choose. Its code may have no single quote, and no string of several lines.
import os
import sys
from collections.abc import Callable
from types import ModuleType


# The built-in servers have no setting for a proxy, and get the rule of gunicorn.
def is_https(request: dict) -> bool:
    trusted = os.environ.get("FORWARDED_ALLOW_IPS", "").replace(",", " ").split()
    return request.get("HTTP_X_FORWARDED_PROTO") == "https" and (
        "*" in trusted or request.get("REMOTE_ADDR") in trusted)


def trust_proxy(handler: type, method: str) -> None:
    original = getattr(handler, method)

    def make(self) -> dict:
        request = original(self)
        if is_https(request):
            request.update({"HTTPS": "on", "wsgi.url_scheme": "https"})
        return request
    setattr(handler, method, make)


# Only an IPv6 listener sees the address of an IPv6 proxy. The keeper tries ::1 first.
def add_ipv6(addresses: list) -> list:
    tcp = [a for a in addresses if isinstance(a, tuple)]
    if not tcp or any(":" in host for host, _ in tcp):
        return addresses
    return addresses + [("::1", port) for port in {port for _, port in tcp}]


# The number of threads that the files and variables of the app ask for, or None. `classes` is described at the end.
def read_threads(config: object, classes: str) -> object:
    import runpy
    given = config.parser().parse_known_args(config.get_cmd_args_from_env())[0]
    path = given.config or "gunicorn.conf.py"
    own = runpy.run_path(path) if os.path.exists(path) else {}
    chosen = str(given.worker_class or own.get("worker_class", "gthread"))
    is_single = "gthread" not in chosen if classes == "all" else chosen == "sync"
    return given.threads or own.get("threads") or (1 if is_single else None)


# A child process runs the configuration file, because such a file may patch the standard library, or fail.
def ask_threads(config: object, classes: str) -> int:
    if not os.path.exists("gunicorn.conf.py") and "GUNICORN_CMD_ARGS" not in os.environ:
        return 0
    source, sink = os.pipe()
    child = os.fork()
    if child == 0:
        try:
            os.write(sink, b"%d" % int(read_threads(config, classes) or 0))
        except Exception as error:
            print("warning: cannot read the settings of gunicorn:", repr(error), file=sys.stderr, flush=True)
        finally:
            os._exit(0)
    os.close(sink)
    answer = os.read(source, 20)
    os.close(source)
    os.waitpid(child, 0)
    return int(answer or 0)


# With several threads, gunicorn replaces the worker class "sync", even if the app has chosen it. The configuration
# file, GUNICORN_CMD_ARGS and the command line all pass through Config.set, in any order of their settings.
def offer_threads(m: ModuleType, threads: int, classes: str) -> None:
    original = m.Config.set

    def set_value(self, name: str, value: object) -> None:
        if classes and name == "threads":
            value = ask_threads(self, classes) or value
        original(self, name, value)
        setting = self.settings["threads"]
        if name == "threads":
            setting.is_chosen = True
        elif name == "worker_class" and not hasattr(setting, "is_chosen"):
            setting.set(threads if "gthread" in str(value) else 1)
    m.Config.set, m.WorkerThreads.default = set_value, threads


# gunicorn gets the limits of the proxy for headers.
def gunicorn(m: ModuleType, threads: int, classes: str) -> None:
    m.LimitRequestFieldSize.default, m.LimitRequestFields.default = 32768, 256
    m.LimitRequestLine.default = 8190
    offer_threads(m, threads, classes)
    if ":" in os.environ.get("FLY_PROXY", ""):
        listed = m.Config.address.fget
        m.Config.address = property(lambda self: add_ipv6(listed(self)))


# Without DEBUG, the default handlers of Django only mail an error.
def log_errors(m: ModuleType) -> None:
    original = m.configure_logging

    def is_shown(record: m.logging.LogRecord) -> bool:
        logger, printers = m.logging.getLogger(record.name), 0
        while logger:
            printers += sum(type(h) is m.logging.StreamHandler for h in logger.handlers)
            logger = logger.propagate and logger.parent
        is_serious = record.levelno >= m.logging.ERROR or ".security." in record.name
        return m.settings.DEBUG or is_serious and printers == 1

    def configure(function: str, own: object) -> None:
        original(function, own)
        if function and isinstance(own, dict) and "django" not in own.get("loggers", {}):
            for h in m.logging.getLogger("django").handlers:
                h.filters = [is_shown if type(f) is m.RequireDebugTrue else f for f in h.filters]
    m.configure_logging = configure


def daphne(m: ModuleType) -> None:
    original = m.ASGIRequest._get_scheme
    m.ASGIRequest._get_scheme = lambda self: (
        "https" if "daphne" in sys.modules and is_https(self.META) else original(self))


# The handler of static files takes an older file, as after a rollback, for the one that the browser has.
def revalidate(m: ModuleType) -> None:
    original = m.serve

    def serve(request: object, *args: object, **options: object) -> object:
        cached = request.META.pop("HTTP_IF_MODIFIED_SINCE", "")
        response = original(request, *args, **options)
        if response.get("Last-Modified") == cached:
            response.status_code, response.streaming_content = 304, []
        response["Cache-Control"] = "no-cache"
        return response
    m.serve = serve


# A version of a library that lacks one of those names must still start.
def tolerate(change: Callable) -> Callable:
    def apply(m: ModuleType) -> None:
        try:
            change(m)
        except AttributeError as error:
            print("warning: Flylight leaves the defaults of", m.__name__, "unchanged:", error)
    return apply


# Maps the name of a module to the function that changes it. `threads` is the default of gunicorn.
#
# The start programs of python_debug.c read no settings of the app, and their text cannot change without restarting live
# apps. For them, `classes` says which worker classes get one thread: "all" but gthread, or only "sync". If it is empty,
# their threads stay.
def list_changes(threads: int, classes: str, django: bool) -> dict:
    changes = {
        "gunicorn.config": lambda m: gunicorn(m, threads, classes),
        "werkzeug.serving": lambda m: trust_proxy(m.WSGIRequestHandler, "make_environ"),
    }
    if django:
        changes.update({
            "django.utils.log": log_errors,
            "django.core.handlers.asgi": daphne,
            "django.contrib.staticfiles.handlers": revalidate,
            "django.core.servers.basehttp": lambda m: trust_proxy(m.WSGIRequestHandler, "get_environ"),
        })
    return {name: tolerate(change) for name, change in changes.items()}
