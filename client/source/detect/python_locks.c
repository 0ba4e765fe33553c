/* python_locks - installs a Python app's packages with the tool that wrote its lock file. Only that
 * tool takes each package from the locked index and verifies the locked hash. */
#include <stddef.h>

#include "client/source/detect/detect.h"
#include "proto/base/check.h"

/* Each tool fills a virtual environment, from which the packages and their commands are copied. */
#define VENV "/data/.build/venv"
#define TOOL "/data/.build/tool"
#define CERTIFICATES "SSL_CERT_FILE=${SSL_CERT_FILE:-/etc/ssl/certs/ca-certificates.crt}"
#define COPY_PACKAGES                                                                              \
    " && (cd " VENV " && rm -rf bin/python bin/python3 bin/python3.* bin/activate* bin/*.bat "     \
    "lib/*/site-packages/_virtualenv.* lib/*/site-packages/__pycache__/_virtualenv.* && "          \
    "find bin -type f -exec sed -i '1s,^#!" VENV "/bin/python.*,#!/usr/bin/env python3,' {} + && " \
    "mv lib/*/site-packages ../packages && rm -rf lib lib64 pyvenv.cfg CACHEDIR.TAG) && "          \
    "mkdir -p " APP_PYTHON_PACKAGES " && "                                                         \
    "cp -al /data/.build/packages/. " VENV "/* " APP_PYTHON_PACKAGES " --remove-destination"

#define UV                                                                                         \
    "export UV_PYTHON=$(command -v python3) UV_PYTHON_DOWNLOADS=never "                            \
    "UV_LINK_MODE=copy " CERTIFICATES " PATH=$PATH:" TOOL "/bin UV_PROJECT_ENVIRONMENT=" VENV      \
    " && { command -v uv >/dev/null || { need pip3 python3-pip && " PYTHON_PIP_TARGET TOOL         \
    " uv; }; } && run uv sync --locked --no-dev --no-editable" COPY_PACKAGES

#define PIP_OPTIONS                                                                                \
    "install --quiet --no-cache-dir --disable-pip-version-check --no-warn-script-location "

/* The tool gets an environment of its own, so that its dependencies do not count as the app's. */
#define GET_TOOL(name)                                                                             \
    "need pip3 python3-pip && python3 -m venv --without-pip " TOOL " " VENV " && "                 \
    "rm -rf " VENV "/include " VENV "/bin/Activate.ps1 && "                                        \
    "run python3 -m pip --python " TOOL "/bin/python " PIP_OPTIONS "--no-compile " name " && "     \
    "export " CERTIFICATES
#define IN_VENV(commands)                                                                          \
    "(export VIRTUAL_ENV=" VENV " REQUESTS_CA_BUNDLE=$SSL_CERT_FILE "                              \
    "PATH=" VENV "/bin:" TOOL "/bin:$PATH && " commands ")"

#define IN_POETRY(commands) IN_VENV("export POETRY_KEYRING_ENABLED=false && " commands)
#define IN_PDM(commands)                                                                           \
    IN_VENV("export PDM_PYTHON=" VENV "/bin/python PDM_CHECK_UPDATE=false && " commands)
#define IN_PIPENV(commands)                                                                        \
    IN_VENV("export PIPENV_DONT_LOAD_ENV=1 PIPENV_VERBOSITY=-1 && " commands)
#define POETRY_INSTALL "run poetry install --only main --no-root --no-interaction"
#define PDM_SYNC "run pdm sync --prod --no-self --no-editable"

/* Each of these fails if the lock file is older than the list of dependencies. */
#define POETRY GET_TOOL("poetry") " && " IN_POETRY(POETRY_INSTALL)
#define PDM GET_TOOL("pdm") " && " IN_PDM("run pdm lock --check && " PDM_SYNC)
#define PIPENV GET_TOOL("pipenv") " && " IN_PIPENV("run pipenv verify && run pipenv sync")
#define PROJECT " && run python3 -m pip --python " VENV "/bin/python " PIP_OPTIONS "--no-deps ."

/* Fails unless the environment has each package of requirements.txt. An export of an earlier lock
 * file pins older versions, so those count as satisfied. */
#define COVERS_REQUIREMENTS                                                                        \
    "python3 -c 'import importlib.metadata as m, sys\n"                                            \
    "from pip._vendor.packaging.requirements import Requirement\n"                                 \
    "from pip._vendor.packaging.version import Version as V\n"                                     \
    "for line in open(\"requirements.txt\"):\n"                                                    \
    " line = line.split(\"#\")[0].split(\"--hash\")[0].strip(\" \\t\\r\\n\\\\\")\n"                \
    " if not line or line.startswith((\"-i\", \"--index\", \"--extra\", \"--trusted\")): "         \
    "continue\n"                                                                                   \
    " r = Requirement(line)\n"                                                                     \
    " if r.marker and not r.marker.evaluate(): continue\n"                                         \
    " have = V(next(iter(m.distributions(name=r.name, path=sys.argv[1:]))).version)\n"             \
    " if not all(s.contains(have, True) or s.operator == \"==\" and have > V(s.version) "          \
    "for s in r.specifier): sys.exit(1)' " VENV "/lib/*/site-packages 2>/dev/null"

/* A lock file beside a requirements.txt may be abandoned. `check` tells without downloading a
 * package, so a wrong hash still fails the build. */
#define OR_REQUIREMENTS(lock, tool, in, check, install)                                            \
    "why= && if " GET_TOOL(tool) " && " in(check) "; then " in(                                    \
        install) " || exit; " COVERS_REQUIREMENTS                                                  \
                 " || why='lacks a package or a newer version that the other file lists'; "        \
                 "else why='is outdated, or " tool " cannot use it on this host'; fi && "          \
                 "if [ -z \"$why\" ]; then true" COPY_PACKAGES "; else "                           \
                 "echo \"warning: requirements.txt is installed instead of " lock                  \
                 ", which $why: update the "                                                       \
                 "lock file, or remove one of the two\"" STEP_WARN                                 \
                 " && " PYTHON_PIP_TARGET APP_PYTHON_PACKAGES " -r requirements.txt; fi"

static const struct python_lock locks[] = {
    {"uv.lock", "pyproject.toml", UV, UV, NULL},
    {"poetry.lock", "pyproject.toml", POETRY COPY_PACKAGES, POETRY PROJECT COPY_PACKAGES,
     OR_REQUIREMENTS("poetry.lock", "poetry", IN_POETRY, POETRY_INSTALL " --dry-run >/dev/null",
                     POETRY_INSTALL)},
    {"pdm.lock", "pyproject.toml", PDM COPY_PACKAGES, PDM PROJECT COPY_PACKAGES,
     OR_REQUIREMENTS("pdm.lock", "pdm", IN_PDM,
                     "run pdm lock --check && " PDM_SYNC " --dry-run >/dev/null", PDM_SYNC)},
    {"Pipfile.lock", "Pipfile", PIPENV COPY_PACKAGES, PIPENV PROJECT COPY_PACKAGES,
     OR_REQUIREMENTS("Pipfile.lock", "pipenv", IN_PIPENV, "run pipenv verify", "run pipenv sync")},
};

const struct python_lock *python_choose_lock(struct app *app, const char *folder)
{
    const struct python_lock *chosen = NULL;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(locks); i++) {
        const struct app_file file = {.app = app, .name = locks[i].name};
        if (!app_has(folder, file.name)) {
            continue;
        }
        if (!app_has(folder, locks[i].manifest)) {
            app_note(&file, 0, "its versions are not installed, because %s is missing",
                     locks[i].manifest);
        } else if (chosen != NULL) {
            app_note(&file, 0,
                     "its versions are not installed, because %s takes precedence: remove that "
                     "file to use the lock file",
                     chosen->name);
        } else {
            chosen = &locks[i];
        }
    }
    return chosen;
}
