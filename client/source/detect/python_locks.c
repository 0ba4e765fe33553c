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
#define WITH_TOOL(name, commands)                                                                  \
    "need pip3 python3-pip && python3 -m venv --without-pip " TOOL " " VENV " && "                 \
    "rm -rf " VENV "/include " VENV "/bin/Activate.ps1 && "                                        \
    "run python3 -m pip --python " TOOL "/bin/python " PIP_OPTIONS "--no-compile " name " && "     \
    "export " CERTIFICATES " && (export VIRTUAL_ENV=" VENV " REQUESTS_CA_BUNDLE=$SSL_CERT_FILE "   \
    "PATH=" VENV "/bin:" TOOL "/bin:$PATH && " commands ")"

/* Each of these fails if the lock file is older than the list of dependencies. */
#define POETRY                                                                                     \
    WITH_TOOL("poetry", "export POETRY_KEYRING_ENABLED=false && "                                  \
                        "run poetry install --only main --no-root --no-interaction")
#define PDM                                                                                        \
    WITH_TOOL("pdm", "export PDM_PYTHON=" VENV "/bin/python PDM_CHECK_UPDATE=false && "            \
                     "run pdm lock --check && run pdm sync --prod --no-self --no-editable")
#define PIPENV                                                                                     \
    WITH_TOOL("pipenv", "export PIPENV_DONT_LOAD_ENV=1 PIPENV_VERBOSITY=-1 && "                    \
                        "run pipenv verify && run pipenv sync")
#define PROJECT " && run python3 -m pip --python " VENV "/bin/python " PIP_OPTIONS "--no-deps ."

static const struct python_lock locks[] = {
    {"uv.lock", "pyproject.toml", UV, UV},
    {"poetry.lock", "pyproject.toml", POETRY COPY_PACKAGES, POETRY PROJECT COPY_PACKAGES},
    {"pdm.lock", "pyproject.toml", PDM COPY_PACKAGES, PDM PROJECT COPY_PACKAGES},
    {"Pipfile.lock", "Pipfile", PIPENV COPY_PACKAGES, PIPENV PROJECT COPY_PACKAGES},
};

const struct python_lock *python_choose_lock(struct app *app, const char *folder,
                                             bool has_requirements)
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
        } else if (chosen != NULL || (has_requirements && i > 0)) { /* usually the lock's export */
            app_note(&file, 0,
                     "its versions are not installed, because %s takes precedence: remove that "
                     "file to use the lock file",
                     chosen != NULL ? chosen->name : "requirements.txt");
        } else {
            chosen = &locks[i];
        }
    }
    return chosen;
}
