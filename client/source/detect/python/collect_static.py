# Runs collectstatic if a local storage lacks a file. A storage with a manifest makes each page with a static file
# fail, unless DEBUG is on.
#
# The first argument is "1" if Flylight turns DEBUG off. The second is the exit code for a missing manifest. The rules
# at the top of server_hooks.py apply here too.
import os
import runpy
import sys
import traceback

from django.core.management.base import BaseCommand

ends_debug, no_manifest = sys.argv[1] == "1", int(sys.argv[2])


def execute(self: BaseCommand, *args: object, **options: object) -> None:
    BaseCommand.execute = original
    from django.conf import settings
    from django.contrib.staticfiles.finders import get_finders
    from django.contrib.staticfiles.storage import FileSystemStorage, staticfiles_storage as files
    if not settings.STATIC_ROOT or not isinstance(files, FileSystemStorage):
        return
    has_manifest = hasattr(files, "manifest_name")
    has = files.hashed_files.get if has_manifest else files.exists
    if all(has(os.path.join(getattr(source, "prefix", None) or "", path))
           for finder in get_finders() for path, source in finder.list(["CVS", ".*", "*~"])):
        return
    try:
        original(self, *args, **options)
    except Exception:
        traceback.print_exc()
        if has_manifest and not files.read_manifest() and (ends_debug or not settings.DEBUG):
            print("error: collectstatic failed, so every page with a static file would fail")
            sys.exit(no_manifest)
        sys.exit("warning: collectstatic failed, so static files may be missing")


original, BaseCommand.execute = BaseCommand.execute, execute
sys.argv = ["manage.py", "collectstatic", "--noinput"]
runpy.run_path("manage.py", run_name="__main__")
