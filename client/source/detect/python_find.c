/* python_find - how a program in Python is started, and where its packages come from. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/source/detect/detect.h"
#include "client/source/detect/python_serving.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"

/* PYTHONPATH precedes the standard library, so a backport such as uuid would hide the real module.
 * In a virtual environment, no program can import such a package either. */
static const char remove_backports[] =
    "{ [ ! -d " APP_PYTHON_PACKAGES " ] || python3 -I -S -c 'import importlib.util as u, os, sys; "
    "[print(sys.argv[1] + \"/\" + f) for f in os.listdir(sys.argv[1]) "
    "for n in [f[:-3] if f.endswith(\".py\") else f] "
    "if n.isidentifier() and n != \"__main__\" and getattr(u.find_spec(n), \"origin\", "
    "None)]' " APP_PYTHON_PACKAGES " | xargs rm -rf; }";

static const char *const files[] = {"main.py", "app.py", "server.py"};

enum { NAME_MAX_SIZE = 64 };

/* The name of what `text` makes with CALL: "shop" of "shop = Flask(__name__)". */
static bool find_made(const char *text, const char *call, char out[static NAME_MAX_SIZE])
{
    for (const char *at = strstr(text, call); at != NULL; at = strstr(at + 1, call)) {
        const char *line = at;
        while (line > text && line[-1] != '\n') {
            line--;
        }
        const size_t size = strcspn(line, " \t=(:");
        const char *equals = strchr(line, '=');
        if (size > 0 && size < NAME_MAX_SIZE && equals != NULL && equals < at) {
            (void)snprintf(out, NAME_MAX_SIZE, "%.*s", (int)size, line);
            return true;
        }
    }
    return false;
}

/* The Flask app of a module: a variable, or the call of a factory. */
static bool find_flask(const char *text, const char *needs, char out[static NAME_MAX_SIZE])
{
    if (find_made(text, "Flask(", out)) {
        return true;
    }
    if (strstr(text, "Flask(") == NULL && strcasestr(needs, "flask") == NULL) {
        return false;
    }
    if (find_made(text, "create_app(", out) || find_made(text, "make_app(", out)) {
        return true;
    }
    (void)snprintf(out, NAME_MAX_SIZE, "'create_app()'");
    return strstr(text, "def create_app(") != NULL;
}

/* A framework's app is run by its server, which a file alone would not start. True: the app does
 * not list the gunicorn that serves it. */
static bool find_framework(struct app *app, const char *folder, const char *needs, bool installs,
                           char *text)
{
    static const char *const modules[][2] = {{"main.py", "main"},       {"app.py", "app"},
                                             {"server.py", "server"},   {"wsgi.py", "wsgi"},
                                             {"asgi.py", "asgi"},       {"app/main.py", "app.main"},
                                             {"app/__init__.py", "app"}};
    struct fly_error unread = {0};
    char name[NAME_MAX_SIZE];

    for (size_t i = 0; i < FLY_ARRAY_COUNT(modules) && app->kind == APP_UNKNOWN; i++) {
        const char *file = modules[i][0];
        const char *module = modules[i][1];
        if (app_read(folder, file, text, &unread) != FLY_OK) {
            continue;
        }
        if (find_made(text, "FastAPI(", name) ||
            (strstr(text, "FastAPI(") != NULL && find_made(text, "create_app(", name))) {
            app_start(app, APP_BY_OTHER, file,
                      "python3 -m uvicorn %s:%s --host 0.0.0.0 --port $PORT", module, name);
        } else if (!find_flask(text, needs, name)) {
            continue;
        } else if (strcasestr(needs, "gunicorn") != NULL) {
            app_start(app, APP_BY_OTHER, file, "python3 -m gunicorn -b 0.0.0.0:$PORT %s:%s", module,
                      name);
            app->starts_flask = true;
            app->gunicorn = APP_GUNICORN_COMMAND;
        } else if (strstr(text, "__main__") == NULL || python_starts_debugger(text)) {
            python_start_flask(app, file, module, name, installs);
            if (strstr(text, "__main__") != NULL) {
                app_note(&(struct app_file){.app = app, .name = file}, 0,
                         "the __main__ block does not run, because it would publish the debugger");
            }
            return true;
        }
    }
    return false;
}

/* A Flask app in a package, which wsgi.py imports or .flaskenv names. The result is that of
 * find_framework. */
static bool find_flask_package(struct app *app, const char *folder, const char *needs,
                               bool installs, char *text)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_./";
    struct fly_error unread = {0};
    char module[NAME_MAX_SIZE] = "";

    for (size_t i = 0; i < FLY_ARRAY_COUNT(files); i++) {
        if (app_has(folder, files[i])) {
            return false;
        }
    }
    if (app->kind != APP_UNKNOWN || strcasestr(needs, "flask") == NULL) {
        return false;
    }
    if (app_read(folder, "wsgi.py", text, &unread) == FLY_OK &&
        strstr(text, " import app") != NULL) {
        python_start_flask(app, "wsgi.py", "wsgi", "", installs);
        return true;
    }
    const char *at =
        app_read(folder, ".flaskenv", text, &unread) == FLY_OK ? strstr(text, "FLASK_APP=") : NULL;
    if (at != NULL) {
        at += strlen("FLASK_APP=");
        at += strspn(at, "'\"");
        (void)snprintf(module, sizeof module, "%.*s", (int)strspn(at, plain), at);
    }
    if (module[0] == '\0' || strchr("'\" \r\n", at[strlen(module)]) == NULL) {
        return false;
    }
    python_start_flask(app, ".flaskenv", module, "", installs);
    return true;
}

/* Shell commands, joined by &&. */
struct commands {
    char text[APP_PIP_SIZE - sizeof STEP_BEGIN - sizeof STEP_END];
    bool full;
};

static void add_text(struct commands *c, const char *text)
{
    const size_t size = strlen(c->text);

    c->full = c->full || !fly_copy_string(c->text + size, sizeof c->text - size, text);
}

static void add_command(struct commands *c, const char *text)
{
    add_text(c, c->text[0] != '\0' ? " && " : "");
    add_text(c, text);
}

static void add_word(struct commands *c, const char *text)
{
    char word[APP_TEXT_SIZE];

    c->full = c->full || !detect_quote(text, word, sizeof word);
    add_text(c, " ");
    add_text(c, c->full ? "" : word);
}

/* Whether a requirement is anything but a name with versions: a path, a URL or an option. */
static bool names_files(const char *requirements)
{
    for (const char *at = requirements; *at != '\0'; at += strcspn(at, "\n")) {
        at += strspn(at, " \t\r\n");
        const size_t size = strcspn(at, "#\n");
        if (at[0] == '.' || (at[0] == '-' && strncmp(at, "--hash", strlen("--hash")) != 0) ||
            strcspn(at, "/@$") < size || memmem(at, size, ".whl", 4) != NULL ||
            memmem(at, size, ".tar", 4) != NULL || memmem(at, size, ".zip", 4) != NULL) {
            return true;
        }
    }
    return false;
}

/* Such a project can be imported, or has its commands, only once it is installed. */
static bool needs_installation(const char *folder, const json_t *root, const json_t *project)
{
    return project != NULL && json_object_get(root, "build-system") != NULL &&
           (app_has(folder, "src") || json_object_get(project, "scripts") != NULL);
}

static void add_lock(struct commands *c, const struct python_lock *lock, const char *folder,
                     const json_t *root)
{
    const json_t *tool = json_object_get(root, "tool");
    const json_t *poetry = json_object_get(tool, "poetry");
    const bool is_package =
        !json_is_false(json_object_get(poetry, "package-mode")) &&
        !json_is_false(json_object_get(json_object_get(tool, "pdm"), "distribution")) &&
        (needs_installation(folder, root, json_object_get(root, "project")) ||
         needs_installation(folder, root, poetry));

    add_command(c, is_package ? lock->install_with_project : lock->install);
}

static void add_project(struct app *app, struct commands *c, const char *folder, const json_t *root)
{
    const json_t *project = json_object_get(root, "project");
    const json_t *list = json_object_get(project, "dependencies");
    const json_t *poetry = json_object_get(json_object_get(root, "tool"), "poetry");
    const json_t *one = NULL;
    size_t i = 0;

    if (needs_installation(folder, root, project) ||
        (json_object_get(root, "build-system") != NULL && list == NULL &&
         json_object_get(project, "dynamic") != NULL)) {
        add_command(c, PIP_INSTALL " .");
        app->installs_own = true;
    } else if (json_array_size(list) > 0) {
        add_command(c, PIP_INSTALL);
        json_array_foreach(list, i, one)
        {
            const char *requirement = json_is_string(one) ? json_string_value(one) : "";
            add_word(c, requirement);
            app->installs_own = app->installs_own || names_files(requirement);
        }
    } else if (json_object_get(poetry, "dependencies") != NULL) {
        app_note(&(struct app_file){.app = app, .name = "pyproject.toml"}, 0,
                 "Poetry's dependencies are not installed without poetry.lock: run poetry lock");
    }
}

/* Leaves the text that lists the dependencies in `needs`. `text` is scratch space. */
static enum fly_status find_packages(struct app *app, struct commands *c, const char *folder,
                                     char *needs, char *text, struct fly_error *error)
{
    const enum fly_status listed = app_read(folder, "requirements.txt", needs, error);
    const enum fly_status declared = app_read(folder, "pyproject.toml", text, error);
    const bool has_requirements = listed == FLY_OK && needs[strspn(needs, " \t\r\n")] != '\0';
    struct fly_error why = {0};
    struct toml toml = {0};

    if (listed == FLY_INVALID_ARGUMENT || declared == FLY_INVALID_ARGUMENT) {
        return FLY_INVALID_ARGUMENT;
    }
    const struct python_lock *lock = python_choose_lock(app, folder);
    const bool has_both = lock != NULL && has_requirements && lock->install_or_requirements != NULL;
    if (lock != NULL && !has_both && app_read(folder, lock->manifest, needs, error) != FLY_OK) {
        return FLY_INVALID_ARGUMENT;
    }
    if (declared == FLY_OK && listed != FLY_OK && lock == NULL) {
        (void)fly_copy_string(needs, APP_FILE_MAX, text);
    }
    if (declared == FLY_OK && toml_read(&toml, text, &why) != FLY_OK) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "pyproject.toml:%s", why.text);
    }
    if (has_both) {
        add_command(c, lock->install_or_requirements);
        app->installs_own = true;
    } else if (lock != NULL) {
        add_lock(c, lock, folder, toml.root);
        app->installs_own = true;
    } else if (has_requirements) {
        add_command(c, PIP_INSTALL " -r requirements.txt");
        app->installs_own = app->installs_own || names_files(needs);
    } else if (declared == FLY_OK) {
        add_project(app, c, folder, toml.root);
    }
    if (c->text[0] != '\0') {
        add_command(c, remove_backports);
    }
    if (lock == NULL && !has_requirements && app_has(folder, "Pipfile")) {
        app_note(&(struct app_file){.app = app, .name = "Pipfile"}, 0,
                 "its packages are not installed without Pipfile.lock: run pipenv lock");
    }
    if (declared == FLY_OK) {
        toml_fini(&toml);
    }
    return c->full || strlen(c->text) + strlen(python_install_gunicorn) + sizeof " && " >
                          sizeof c->text
               ? fly_error_set(error, FLY_INVALID_ARGUMENT,
                               "pyproject.toml: the dependency list is too long: move the "
                               "dependencies to requirements.txt")
               : FLY_OK;
}

enum fly_status python_find_file(struct app *app, const char *folder, struct fly_error *error)
{
    char *text = malloc(APP_FILE_MAX);
    struct fly_error ignored = {0};
    enum fly_status status = FLY_OK;

    FLY_CHECK(text != NULL);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(files) && app->kind == APP_UNKNOWN && status == FLY_OK;
         i++) {
        if (!app_has(folder, files[i])) {
            continue;
        }
        const bool read = app_read(folder, files[i], text, &ignored) == FLY_OK;
        if (read && python_starts_debugger(text)) {
            status = fly_error_set(error, FLY_NOT_FOUND,
                                   "%s starts its server in debug mode, which shows visitors the "
                                   "app's source: pass debug=False, or give a start command",
                                   files[i]);
        } else { /* the variable overrides .flaskenv and the app's own configuration */
            const bool flask = (read && strcasestr(text, "flask") != NULL) ||
                               detect_contains(folder, "requirements.txt", "lask");
            app->starts_flask = flask;
            app_start(app, APP_BY_OTHER, files[i], "%spython3 %s", flask ? "FLASK_DEBUG=0 " : "",
                      files[i]);
        }
    }
    free(text);
    return status;
}

enum fly_status python_find(struct app *app, const char *folder, struct fly_error *error)
{
    char *needs = calloc(1, APP_FILE_MAX);
    char *text = malloc(APP_FILE_MAX);

    FLY_CHECK(needs != NULL && text != NULL);
    struct commands commands = {0};
    enum fly_status status = find_packages(app, &commands, folder, needs, text, error);
    const bool installs = status == FLY_OK && commands.text[0] != '\0';
    /* WhiteNoise serves only collected files. */
    if (app_has(folder, "manage.py") && strcasestr(needs, "whitenoise") != NULL) {
        python_add_collectstatic(app);
    }
    bool needs_gunicorn = false;
    if (status == FLY_OK && app->kind == APP_UNKNOWN && app_has(folder, "manage.py")) {
        python_start_django(app);
        needs_gunicorn = true;
    } else if (status == FLY_OK) {
        needs_gunicorn = find_framework(app, folder, needs, installs, text) ||
                         find_flask_package(app, folder, needs, installs, text);
    }
    if (status == FLY_OK && app->kind == APP_PROGRAM && app->command == NULL) {
        python_adapt_django(app, folder);
    }
    if (needs_gunicorn && installs && app->command == NULL) {
        add_command(&commands, python_install_gunicorn);
    }
    if (installs) {
        (void)snprintf(app->pip, sizeof app->pip, "%s%s%s", STEP_BEGIN, commands.text, STEP_END);
    }
    free(needs);
    free(text);
    return status;
}
