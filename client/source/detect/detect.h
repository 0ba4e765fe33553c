/* detect - recognizes an app's language and framework, and writes the shell steps that build it. */
#ifndef FLY_CLIENT_SOURCE_DETECT_DETECT_H
#define FLY_CLIENT_SOURCE_DETECT_DETECT_H

#include <stddef.h>

#include <limits.h>

#include "client/source/detect/app_parts.h"

/* A step is a subshell in the app's directory. Its downloads and temporary files go to the disk,
 * outside that directory, and are removed afterwards. */
#define STEP_BEGIN                                                                                 \
    "(mkdir -p /data/.build " APP_TOOLS "/bin && export TMPDIR=/data/.build "                      \
    "XDG_CACHE_HOME=/data/.build XDG_DATA_HOME=/data/.build npm_config_cache=/data/.build/npm "    \
    "TAR_OPTIONS=--no-same-owner "                                                                 \
    "PATH=\"$PWD/" APP_TOOLS "/bin:$PATH\" && "                                                    \
    "run() { echo \"+ $*\" >&2; \"$@\"; } && "                                                     \
    "need() { command -v $1 >/dev/null || { echo \"the host has no $1: install the package $2 on " \
    "the hosts, or deploy with --runtime image\" >&2; false; }; } && "
#define STEP_END " && rm -rf /data/.build)"
/* Follows a command whose output is a warning. A deploy from the cache repeats the warning. */
#define STEP_WARN " | tee -a " APP_WARNINGS " >&2"

#define PYTHON_PIP_TARGET                                                                          \
    "run python3 -m pip install --no-cache-dir --disable-pip-version-check "                       \
    "--root-user-action=ignore --target "
#define PIP_INSTALL "need pip3 python3-pip && " PYTHON_PIP_TARGET APP_PYTHON_PACKAGES

/* Appends a step to app->build_npm, and returns the offset of `commands` there. */
size_t detect_add_build(struct app *app, const char *commands);
/* Writes `text` as one shell word. False: it does not fit. */
bool detect_quote(const char *text, char *out, size_t max);
/* Whether the file exists and contains `text`. */
bool detect_contains(const char *folder, const char *name, const char *text);
/* Whether a command has one of these words, which spaces separate, also as the end of a path. */
bool detect_has_word(const char *command, const char *words);

bool node_depends_on(const json_t *package, const char *name);
/* NULL: the script is missing or empty. */
const char *node_script(const json_t *package, const char *name);
/* The name of the script that builds the project; NULL: it has none. */
const char *node_build_script(const struct app *app, const json_t *package);
/* Takes scripts.start, unless that is a development server. NOT_FOUND: it is one, and there is no
 * build to deploy instead. */
enum fly_status node_find_start(struct app *app, const char *folder, const json_t *package,
                                struct fly_error *error);
/* Takes `main`, or a file with a usual name. */
void node_find_file(struct app *app, const char *folder, const json_t *package);
/* Takes a file with a usual name in a subdirectory, if that file starts a server. */
void node_find_nested_server(struct app *app, const char *folder);
/* The name of Bun's lock file; NULL: there is none. */
const char *node_find_bun_lock(const char *folder);
/* Writes the steps that install and build, once the start command is known. */
enum fly_status node_find_steps(struct app *app, const char *folder, const json_t *package,
                                struct fly_error *error);

/* These two return NOT_FOUND, with the cause, for a project that cannot run here. */
enum fly_status frontend_find(struct app *app, const char *folder, const json_t *package,
                              struct fly_error *error);
enum fly_status go_find(struct app *app, const char *folder, struct fly_error *error);
/* The shell commands that remove the packages that the built server does not load; NULL: unknown.
 * `prune` removes the development packages, and may be NULL. */
const char *frontend_cleanup(const struct app *app, const char *folder, const json_t *package,
                             const char *prune);
/* Takes a site generator's output as a site, or a bundler's as a single-page app. */
void frontend_find_bundler(struct app *app, const json_t *package);

struct python_lock {
    const char *name;
    const char *manifest;                /* the file that lists the dependencies */
    const char *install;                 /* shell commands for a step */
    const char *install_with_project;    /* these also install the app itself as a package */
    const char *install_or_requirements; /* beside a requirements.txt; NULL: `install` applies */
};
/* NULL: no lock file applies. Each lock file that is not used gets a note. */
const struct python_lock *python_choose_lock(struct app *app, const char *folder);

/* Whether the settings name a storage or a middleware that needs collected static files. */
bool python_settings_need_static(const struct app *app, const char *folder);
/* Starts a Django project with DEBUG off. */
void python_start_django(struct app *app);
/* The same for the Flask app `name` of `module`, which is in `file`. Flask itself finds the
 * app if `name` is "". `installs`: its build runs python_install_gunicorn. */
void python_start_flask(struct app *app, const char *file, const char *module, const char *name,
                        bool installs);
/* Shell commands that follow the installation of the app's packages. */
extern const char python_install_gunicorn[];
/* Takes a Python file with a usual name. NOT_FOUND: the file starts a debugger. */
enum fly_status python_find_file(struct app *app, const char *folder, struct fly_error *error);
/* Whether the Python code starts a server with a call such as app.run(debug=True). */
bool python_starts_debugger(const char *text);

/* For a start command from the app's files: makes Django accept the app's local names, and replaces
 * the debug pages of such a project. */
void python_adapt_django(struct app *app, const char *folder);

/* Takes the source of a Hugo or Jekyll site. False: the directory is neither. */
bool site_source_take_generator(struct app *app, const char *folder);
/* NOT_FOUND: the directory is the source of a site generator. */
enum fly_status site_source_refuse_generator(struct app *app, const char *folder,
                                             struct fly_error *error);
/* NOT_FOUND: the directory contains a Compose file, at any depth. */
enum fly_status site_source_refuse_compose(const char *folder, struct fly_error *error);

/* Sets app->language, and a start command if there is none. NOT_FOUND: no start command is known,
 * or Flylight does not build the language; app->dockerfile is then one to start from. */
enum fly_status languages_find(struct app *app, const char *folder, struct fly_error *error);
/* The start command for app->language, whose manifest is `why`. */
void language_find_start(struct app *app, const char *folder, const char *why);
/* Whether Composer installs a PHP app's packages. It does not if the repository includes them. */
bool language_uses_composer(const char *folder);
/* Whether .htaccess names a PHP file of the directory as its first page, in place of index.php. */
bool language_has_directory_index(const char *folder);
/* Whether a Rack app starts with a Puma that its Gemfile lacks. */
bool language_lacks_puma(const struct app *app, const char *folder);
/* Recognizes a package.json that needs Bun. `is_locked`: its lock file counts as a sign. */
void language_find_bun(struct app *app, const char *folder, const json_t *package, bool is_locked);

/* nothing_found.c */
/* NOT_FOUND, with what the directory should state. */
enum fly_status detect_say_nothing_found(const char *folder, struct fly_error *error);
/* The name of a Dockerfile that only other builders find by themselves; NULL: there is none. */
const char *detect_find_other_dockerfile(const char *folder);
/* The first PHP file at the top of the directory. */
bool detect_find_php_script(const char *folder, char out[static NAME_MAX + 1]);
/* A path such as docker/Dockerfile; NULL: none. */
const char *detect_find_nested_dockerfile(const char *folder);

#endif
