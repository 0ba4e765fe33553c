/* python_find - how a program in Python is started, and where its packages come from. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/app/app_parts.h"
#include "proto/base/check.h"

static const char install[] = "python3 -m pip install --no-cache-dir --disable-pip-version-check "
                              "--root-user-action=ignore --target " APP_PYTHON_PACKAGES " ";
static const char *const files[] = {"main.py", "app.py", "server.py", "wsgi.py", "asgi.py"};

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

/* A framework's app is run by its server, which a file alone would not start. */
static void find_framework(struct app *app, const char *folder, const char *needs, char *text)
{
    struct fly_error unread;
    char name[NAME_MAX_SIZE];
    char module[NAME_MAX_SIZE];

    for (size_t i = 0; i < FLY_ARRAY_COUNT(files) && app->kind == APP_UNKNOWN; i++) {
        if (app_read(folder, files[i], text, &unread) != FLY_OK) {
            continue;
        }
        (void)snprintf(module, sizeof module, "%.*s", (int)strcspn(files[i], "."), files[i]);
        if (find_made(text, "FastAPI(", name)) {
            app_start(app, files[i], "python3 -m uvicorn %s:%s --host 0.0.0.0 --port $PORT", module,
                      name);
        } else if (find_made(text, "Flask(", name) && strstr(needs, "gunicorn") != NULL) {
            app_start(app, files[i], "python3 -m gunicorn -b 0.0.0.0:$PORT %s:%s", module, name);
        } else if (find_made(text, "Flask(", name) && strstr(text, "__main__") == NULL) {
            app_start(app, files[i], "python3 -m flask --app %s:%s run -h 0.0.0.0 -p $PORT", module,
                      name);
        }
    }
}

/* Those of a pyproject.toml, each as a word of the shell. */
static enum fly_status put_dependencies(struct app *app, const json_t *list,
                                        struct fly_error *error)
{
    const json_t *one = NULL;
    size_t i = 0;
    size_t size = 0;
    char *out = app->pip;

    json_array_foreach(list, i, one)
    {
        const char *word = json_string_value(one);
        size += (size_t)snprintf(out + size, sizeof app->pip - size, "%s '", i == 0 ? install : "");
        for (; word != NULL && *word != '\0' && size < sizeof app->pip - 8; word++) {
            size += (size_t)snprintf(out + size, sizeof app->pip - size,
                                     *word == '\'' ? "'\\''" : "%c", *word);
        }
        if (size >= sizeof app->pip - 8) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT,
                                 "pyproject.toml: the dependency list is too long: move the "
                                 "dependencies to requirements.txt");
        }
        out[size++] = '\'';
        out[size] = '\0';
    }
    return FLY_OK;
}

/* What the program needs, into `needs`, and how it is installed. */
static enum fly_status find_packages(struct app *app, const char *folder, char *needs,
                                     struct fly_error *error)
{
    enum fly_status status = app_read(folder, "requirements.txt", needs, error);
    struct toml toml;

    if (status != FLY_NOT_FOUND) {
        if (needs[strspn(needs, " \t\r\n")] != '\0') {
            (void)snprintf(app->pip, sizeof app->pip, "%s-r requirements.txt", install);
        }
        return status;
    }
    status = app_read(folder, "pyproject.toml", needs, error);
    if (status != FLY_OK) {
        return status == FLY_NOT_FOUND ? FLY_OK : status;
    }
    struct fly_error why = {0};
    if (toml_read(&toml, needs, &why) != FLY_OK) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "pyproject.toml:%s", why.text);
    }
    const json_t *project = json_object_get(toml.root, "project");
    status = put_dependencies(app, json_object_get(project, "dependencies"), error);
    if (json_object_get(json_object_get(json_object_get(toml.root, "tool"), "poetry"),
                        "dependencies") != NULL &&
        app->pip[0] == '\0') {
        FLY_CHECK(
            json_array_append_new(
                app->notes, json_string("pyproject.toml: Poetry's dependencies are not installed: "
                                        "run poetry export -o requirements.txt")) == 0);
    }
    toml_fini(&toml);
    return status;
}

enum fly_status python_find(struct app *app, const char *folder, struct fly_error *error)
{
    char *needs = calloc(1, APP_FILE_MAX);
    char *text = malloc(APP_FILE_MAX);

    FLY_CHECK(needs != NULL && text != NULL);
    enum fly_status status = find_packages(app, folder, needs, error);
    if (status == FLY_OK && app->kind == APP_UNKNOWN && app_has(folder, "manage.py")) {
        app_start(app, "manage.py", "python3 manage.py runserver --noreload 0.0.0.0:$PORT");
    }
    if (status == FLY_OK) {
        find_framework(app, folder, needs, text);
    }
    for (size_t i = 0; i < 3 && status == FLY_OK && app->kind == APP_UNKNOWN; i++) {
        if (app_has(folder, files[i])) {
            app_start(app, files[i], "python3 %s", files[i]);
        }
    }
    free(needs);
    free(text);
    return status;
}
