#include "client/source/detect/python_serving.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/source/detect/detect.h"
#include "client/source/detect/python_hooks.h"
#include "proto/base/append.h"
#include "proto/base/check.h"

/* An app with this habit gets threads, and does not start without the static files that it needs.
 */
#define HABIT "python_serving"
/* Without this habit, a class such as gevent keeps the threads that a live app may depend on. */
#define CLASS_HABIT "worker_class"
#define NO_MANIFEST "78" /* an exit code of collect_static.py */

enum { THREADS = 32 };

static const char fly_python_server_hooks[] = {
#embed "python/server_hooks.py" suffix(, )
    '\0'};
static const char fly_python_collect_static[] = {
#embed "python/collect_static.py" suffix(, )
    '\0'};

/* Each of these steps is in the digests of live apps, so an edit would restart those apps. */
#define COLLECT_STEP(message)                                                                      \
    "export PYTHONPATH=$PWD/" APP_PYTHON_PACKAGES " && "                                           \
    "{ run python3 manage.py collectstatic --noinput || echo '" message "' >&2; }"
static const char step_without_habit[] =
    COLLECT_STEP("warning: collectstatic failed, so static files may be missing");
static const char step_with_habit[] =
    COLLECT_STEP("collectstatic failed; replicas will retry it with the secrets");

/* gunicorn and uvicorn read this variable. Clients reach the stable port directly, so the list
 * names the proxy and not every address. A server that
 * listens on [::] sees an IPv4 address in its mapped form. */
static const char trust_proxy[] =
    "fly_proxy=${FLY_PROXY:+,$FLY_PROXY}; "
    "case $FLY_PROXY in *:*) ;; ?*) fly_proxy=$fly_proxy,::ffff:$FLY_PROXY ;; esac; "
    "export FORWARDED_ALLOW_IPS=\"${FORWARDED_ALLOW_IPS-127.0.0.1,::1$fly_proxy}\"; ";

/* --- the build --- */

void python_add_collectstatic(struct app *app)
{
    app->collect_at = detect_add_build(app, "");
    app->collects_static = true;
}

void python_write_collectstatic(struct app *app)
{
    char rest[sizeof app->build_npm];
    size_t used = app->collect_at;

    if (used != 0) {
        (void)snprintf(rest, sizeof rest, "%s", app->build_npm + used);
        FLY_CHECK(fly_text_append(app->build_npm, sizeof app->build_npm, &used, "%s%s",
                                  app_follows(app, HABIT) ? step_with_habit : step_without_habit,
                                  rest));
        app->collect_at = 0;
    }
}

/* --- threads --- */

enum thread_wish { WISH_NOTHING, WISH_THREADS, WISH_CLASS };

/* The value of the last assignment at the top level of a Python file, or NULL. */
static const char *find_value(const char *text, const char *name)
{
    const char *value = NULL;

    for (const char *at = strstr(text, name); at != NULL; at = strstr(at + 1, name)) {
        const char *sign = at + strlen(name) + strspn(at + strlen(name), " ");
        if ((at == text || at[-1] == '\n') && *sign == '=') {
            value = sign + 1 + strspn(sign + 1, " \"'");
        }
    }
    return value;
}

static bool is_literal(const char *value, const char *wanted)
{
    const size_t size = strlen(wanted);

    return strncmp(value, wanted, size) == 0 &&
           strchr("#\r\n", value[size + strspn(value + size, " \"'")]) != NULL;
}

static enum thread_wish read_wish(const char *folder)
{
    char *text = malloc(APP_FILE_MAX);
    struct fly_error ignored = {0};
    enum thread_wish wish = WISH_NOTHING;

    FLY_CHECK(text != NULL);
    if (app_read(folder, "gunicorn.conf.py", text, &ignored) == FLY_OK) {
        const char *threads = find_value(text, "threads");
        const char *class = find_value(text, "worker_class");
        if (threads != NULL) {
            wish = WISH_THREADS;
        } else if (class != NULL && !is_literal(class, "gthread")) {
            wish = is_literal(class, "sync") ? WISH_THREADS : WISH_CLASS;
        }
    }
    free(text);
    return wish;
}

void python_note_threads(struct app *app, const char *folder)
{
    if (app->gunicorn == APP_NO_GUNICORN || app->command != NULL || app->worker) {
        return;
    }
    const enum thread_wish wish = read_wish(folder);
    if (wish == WISH_NOTHING) {
        (void)json_array_append_new(
            app->notes, json_sprintf("gunicorn gets %d threads: if the app is not thread-safe, put "
                                     "'threads = 1' into gunicorn.conf.py",
                                     THREADS));
    } else if (wish == WISH_CLASS && app->gunicorn == APP_GUNICORN_EMBEDDED) {
        app_note(&(struct app_file){.app = app, .name = "gunicorn.conf.py"}, 0,
                 "the worker class gthread gets %d threads, and any other runs as sync with one: "
                 "to use the whole file, start gunicorn in a Procfile",
                 THREADS);
    }
}

/* --- the start script --- */

/* A workload has little room, so this drops comments and empty lines, and indents by one space. */
static void add_python(struct app *app, size_t *used, const char *text)
{
    enum { INDENT = 4 };

    while (*text != '\0') {
        const size_t spaces = strspn(text, " ");
        const char *code = text + spaces;
        const size_t size = strcspn(code, "\n");
        if (size > 0 && code[0] != '#') {
            FLY_CHECK(memchr(code, '\'', size) == NULL); /* the shell would end the text there */
            fly_text_append(app->serving, sizeof app->serving, used, "%*s%.*s\n",
                            (int)(spaces / INDENT), "", (int)size, code);
        }
        text = code + size + (code[size] == '\n');
    }
}

/* The module is in memory, so that a full disk prevents no start. */
static void add_hooks(struct app *app, size_t *used, const char *folder, bool is_chosen)
{
    const char *classes = !is_chosen || app->gunicorn != APP_GUNICORN_EMBEDDED ? ""
                          : app_follows(app, CLASS_HABIT)                      ? "all"
                                                                               : "sync";

    fly_text_append(app->serving, sizeof app->serving, used, "%s",
                    PYTHON_HOOKS_BEGIN("-dp /dev/shm"));
    add_python(app, used, fly_python_server_hooks);
    fly_text_append(app->serving, sizeof app->serving, used,
                    "changes = list_changes(threads=%d, classes=\"%s\", django=%s)\n%s",
                    is_chosen && app->starts_flask ? THREADS : 1, classes,
                    app_has(folder, "manage.py") ? "True" : "False",
                    PYTHON_HOOKS_FINDER PYTHON_HOOKS_END);
}

/* The settings may need secrets, which no build gets. The mark spares later starts of the replica
 * the check. Heroku has the same variable. */
static void add_collection(struct app *app, size_t *used)
{
    const char *mark = app->generated ? "/tmp/.flylight-static" : "$d/bin/.static";

    fly_text_append(app->serving, sizeof app->serving, used,
                    "[ -n \"$DISABLE_COLLECTSTATIC\" ] || [ -e %s ] || { python3 -c '", mark);
    add_python(app, used, fly_python_collect_static);
    fly_text_append(app->serving, sizeof app->serving, used,
                    "' %d " NO_MANIFEST " && touch %s; }%s; ", app->turns_debug_off, mark,
                    app_follows(app, HABIT) ? " || [ $? != " NO_MANIFEST " ] || exit 1" : "");
}

void python_prepare_server(struct app *app, const char *folder)
{
    size_t used = 0;

    if (app->worker || (app->kind != APP_PROGRAM && !(app->kind == APP_BUILD && app->generated))) {
        return;
    }
    const bool is_django = app_has(folder, "manage.py");
    const bool has_framework = is_django || app->starts_flask || app->pip[0] != '\0' ||
                               detect_has_word(app->start, "gunicorn uvicorn flask");
    if (!has_framework && !detect_has_word(app->start, "python python3")) {
        return;
    }
    const bool is_chosen = app_follows(app, HABIT) && app->command == NULL;
    /* With arguments, the start script runs another command beside the server. */
    fly_text_append(app->serving, sizeof app->serving, &used, "if [ $# -eq 0 ]; then %s",
                    trust_proxy);
    if (has_framework) {
        add_hooks(app, &used, folder, is_chosen);
    }
    if (is_django && !detect_has_word(app->start, "collectstatic") &&
        (app->collects_static || python_settings_need_static(app, folder))) {
        add_collection(app, &used);
    }
    FLY_CHECK(fly_text_append(app->serving, sizeof app->serving, &used, "fi; "));
}
