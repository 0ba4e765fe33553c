/* python_debug - keeps the debug pages of Python apps, which show their source, from visitors, and
 * makes Django accept the app's own host names. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/source/detect/detect.h"
#include "client/source/detect/python_hooks.h"
#include "proto/base/check.h"

#define DIGITS "0123456789"

/* The size of a call's arguments, which begin at `text`. */
static size_t arguments_size(const char *text)
{
    size_t size = 0;

    for (int depth = 1; text[size] != '\0'; size++) {
        depth += (text[size] == '(') - (text[size] == ')');
        if (depth == 0) {
            break;
        }
    }
    return size;
}

/* Only the literal False is known to turn the debugger off. */
static bool passes_debug(const char *arguments)
{
    const char *end = arguments + arguments_size(arguments);

    for (const char *at = strstr(arguments, "debug"); at != NULL && at < end;
         at = strstr(at + 1, "debug")) {
        const char *sign = at + strspn(at, "debuggr ");
        if (*sign == '=' && strncmp(sign + 1 + strspn(sign + 1, " "), "False", 5) != 0) {
            return true;
        }
    }
    return false;
}

bool python_starts_debugger(const char *text)
{
    static const char *const calls[] = {"run(", "run_server(", "run_simple("};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(calls); i++) {
        for (const char *at = strstr(text, calls[i]); at != NULL; at = strstr(at + 1, calls[i])) {
            const char *line = at;
            while (line > text && line[-1] != '\n') {
                line--;
            }
            const size_t size = (size_t)(at - line);
            if (memchr(line, '#', size) == NULL && memmem(line, size, "asyncio.", 8) == NULL &&
                memmem(line, size, "def ", 4) == NULL && passes_debug(at + strlen(calls[i]))) {
                return true;
            }
        }
    }
    return false;
}

/* "shop/settings.py" for the module shop.settings. False: manage.py names no module. */
static bool find_settings(const struct app *app, const char *manage, char out[static APP_WORD_SIZE])
{
    static const char variable[] = "DJANGO_SETTINGS_MODULE";
    const char *module = json_string_value(json_object_get(app->env, variable));
    const char *at = strstr(manage, variable);

    if (module == NULL && at == NULL) {
        return false;
    }
    if (module == NULL) {
        module = at + strlen(variable) + strspn(at + strlen(variable), "'\", \r\n]=");
    }
    const size_t size = strcspn(module, "'\"\n");
    (void)snprintf(out, APP_WORD_SIZE, "%.*s.py", (int)(size < 200 ? size : 200), module);
    for (char *dot = strchr(out, '.'); dot != strrchr(out, '.'); dot = strchr(dot, '.')) {
        *dot = '/';
    }
    return true;
}

/* Whether the last assignment to DEBUG is an unconditional True. */
static bool sets_debug(const char *settings)
{
    bool on = false;

    for (const char *line = settings; *line != '\0'; line += strcspn(line, "\n")) {
        line += strspn(line, "\n");
        const char *name = line + strspn(line, " \t");
        if (strncmp(name, "DEBUG", 5) == 0 && name[5 + strspn(name + 5, " ")] == '=') {
            const char *value = name + 5 + strspn(name + 5, " =");
            on = name == line && strncmp(value, "True", 4) == 0 &&
                 strchr("#\r\n", value[4 + strspn(value + 4, " \t")]) != NULL;
        }
    }
    return on;
}

/* The text of the settings that manage.py names, which the caller frees; NULL: there are none. */
static char *read_settings(const struct app *app, const char *folder,
                           char name[static APP_WORD_SIZE])
{
    char *text = malloc(APP_FILE_MAX);
    struct fly_error ignored = {0};

    FLY_CHECK(text != NULL);
    if (app_read(folder, "manage.py", text, &ignored) != FLY_OK ||
        !find_settings(app, text, name) || app_read(folder, name, text, &ignored) != FLY_OK) {
        free(text);
        return NULL;
    }
    return text;
}

static bool has_debug(const struct app *app, const char *folder, char name[static APP_WORD_SIZE])
{
    char *text = read_settings(app, folder, name);
    const bool debug = text != NULL && sets_debug(text);

    free(text);
    return debug;
}

bool python_settings_need_static(const struct app *app, const char *folder)
{
    char name[APP_WORD_SIZE];
    char *text = read_settings(app, folder, name);
    const bool needs = text != NULL && (strstr(text, "ManifestStaticFilesStorage") != NULL ||
                                        strstr(text, "whitenoise") != NULL);

    free(text);
    return needs;
}

void python_note_django_hosts(struct app *app, const char *folder)
{
    char name[APP_WORD_SIZE];
    char *text = read_settings(app, folder, name);
    const char *list = text != NULL ? strstr(text, "\nALLOWED_HOSTS = [") : NULL;
    const struct app_file file = {.app = app, .name = name};
    const bool literal = list != NULL && strstr(list + 2, "ALLOWED_HOSTS") == NULL &&
                         list[strcspn(list, "]*(")] == ']';
    const bool ends_debug = app->turns_debug_off && text != NULL && sets_debug(text);

    if (literal && app->host_names == APP_HOST_NAMES_ADDED) {
        app_note(
            &file, 0,
            "Flylight %sadds the app's names in .localhost and .local to ALLOWED_HOSTS; Django "
            "answers 400 for a domain or an IP address until you add it%s",
            ends_debug ? "turns DEBUG off, and " : "",
            strstr(text, "django-insecure-") != NULL
                ? "; replace the SECRET_KEY that Django marks as insecure"
                : "");
    } else if (literal) {
        app_note(&file, 0,
                 "Django answers 400 unless ALLOWED_HOSTS has the host name of the app's address");
        if (memmem(list, strcspn(list, "]"), ".local", strlen(".local")) == NULL) {
            app->host_names = APP_HOST_NAMES_MISSING;
        }
    } else if (ends_debug) {
        app_note(&file, 0, "Flylight turns DEBUG off, which would show visitors the app's source");
    }
    if (app->turns_debug_off && text != NULL && strstr(text, "\nDEBUG = False") != NULL &&
        strstr(text, "contrib.staticfiles") != NULL && strstr(text, "whitenoise") == NULL) {
        app_note(&file, 0, "with DEBUG = False, Django serves no static files: add WhiteNoise");
    }
    free(text);
}

/* Django puts the request's host name into links, as for a password reset, so only the app's exact
 * local names are added: no visitor can make those lead to another server on the internet. */
static const char site_module[] = PYTHON_HOOKS_BEGIN(
    "-d") "def hosts(m):\n"
          " listed, name = m.validate_host, os.environ.get(\"FLY_NAME\", \"\").lower()\n"
          " own = name + \".localhost\", name + \".local\"\n"
          " m.validate_host = lambda host, allowed_hosts: host in own or listed(host, "
          "allowed_hosts)\n"
          "changes = {\"django.http.request\": hosts}\n" PYTHON_HOOKS_FINDER;

/* DEBUG stays on, because the app may rely on it to serve its static files and media. */
static const char plain_pages[] =
    "def pages(m):\n"
    " def page(*args, status_code=500):\n"
    "  return m.HttpResponse(\"Error %d\" % status_code, status=status_code)\n"
    " m.technical_500_response = page\n"
    " m.technical_404_response = lambda *args: page(status_code=404)\n"
    "changes[\"django.views.debug\"] = pages\n";

void python_adapt_django(struct app *app, const char *folder)
{
    const size_t size = strlen(app->exports);
    char settings[APP_WORD_SIZE];

    if (!app_has(folder, "manage.py")) {
        return;
    }
    const bool debug = has_debug(app, folder, settings);
    const int added = snprintf(app->exports + size, sizeof app->exports - size, "%s%s%s",
                               site_module, debug ? plain_pages : "", PYTHON_HOOKS_END);
    const bool fits = (size_t)added < sizeof app->exports - size;
    if (fits) {
        app->host_names = APP_HOST_NAMES_ADDED;
    } else {
        app->exports[size] = '\0';
    }
    app->yields_to_compose = debug && app->turns_debug_off;
    if (debug && !app->turns_debug_off) {
        app_note(&(struct app_file){.app = app, .name = settings}, 0,
                 "DEBUG = True shows visitors the app's source%s: set it to False",
                 fits ? ", so Flylight replaces Django's debug pages" : "");
    }
}

/* Outside the app's packages, which stay exactly those that the app names. */
#define GUNICORN_DIRECTORY APP_TOOLS "/gunicorn"

/* A host that cannot download gunicorn must still be able to deploy an app that ran before. */
const char python_install_gunicorn[] =
    "{ PYTHONPATH=" APP_PYTHON_PACKAGES
    " python3 -c 'import gunicorn' 2>/dev/null || " PYTHON_PIP_TARGET GUNICORN_DIRECTORY
    " --quiet --retries 1 gunicorn==23.0.0 || "
    "echo 'warning: gunicorn cannot be installed, so a development server runs: add "
    "gunicorn to the dependencies'" STEP_WARN "; }";

/* Only the running app knows the value of DEBUG, so this program runs manage.py and steps in once
 * the settings are loaded. It keeps the static files, media URLs and local host names that DEBUG
 * enables. It then serves with gunicorn, unless Daphne has replaced Django's development server.
 * Its argument is the address. */
static const char django_program[] =
    "import os, runpy, sys\n"
    "home = os.getcwd()\n"
    "_, address = sys.argv\n"
    "def execute(self, *args, **options):\n"
    " from django.conf import settings as s\n"
    " if \"use_reloader\" in options:\n"
    "  if s.DEBUG:\n"
    "   print(\"warning: DEBUG would show visitors the source code, so Flylight turned it off\")\n"
    "   __import__(s.ROOT_URLCONF)\n"
    "   if \"insecure_serving\" in options:\n"
    "    from django.contrib.staticfiles.storage import staticfiles_storage as files\n"
    "    options[\"insecure_serving\"] = not hasattr(files, \"hashed_name\")\n"
    "   s.DEBUG = False\n"
    "   s.ALLOWED_HOSTS = s.ALLOWED_HOSTS or [\".localhost\", \"127.0.0.1\", \"[::1]\"]\n"
    "  if \"daphne\" not in repr(getattr(self, \"server_cls\", None)):\n"
    "   serve(self.get_handler(**options))\n"
    " return original(self, *args, **options)\n"
    "def serve(handler):\n"
    " sys.path.append(home + \"/" GUNICORN_DIRECTORY "\")\n"
    " try:\n"
    "  from gunicorn.app.base import BaseApplication\n"
    " except ImportError:\n"
    "  return print(\"warning: gunicorn is not installed, so the built-in server runs\")\n"
    " class Server(BaseApplication):\n"
    "  def load_config(self):\n"
    "   for pair in (\"bind\", address), (\"threads\", 32), (\"accesslog\", \"-\"):\n"
    "    self.cfg.set(*pair)\n"
    "  def load(self):\n"
    "   return handler\n"
    " from django.db import connections\n"
    " connections.close_all()\n"
    " sys.exit(Server().run())\n"
    "try:\n"
    " from django.core.management.base import BaseCommand\n"
    " original, BaseCommand.execute = BaseCommand.execute, execute\n"
    "except ImportError:\n"
    " pass\n"
    "sys.argv = [\"manage.py\", \"runserver\", \"--noreload\", address]\n"
    "runpy.run_path(\"manage.py\", run_name=\"__main__\")\n";

void python_start_django(struct app *app)
{
    FLY_CHECK((size_t)snprintf(app->exports, sizeof app->exports, "manage_without_debug='%s'; ",
                               django_program) < sizeof app->exports);
    app_start(app, APP_BY_DJANGO, "manage.py",
              "python3 -c \"$manage_without_debug\" 0.0.0.0:$PORT");
    app->gunicorn = APP_GUNICORN_EMBEDDED;
    app->turns_debug_off = app->command == NULL;
}

/* The generator writes its version into the settings. Returns its series, such as "5.2"; NULL:
 * none. */
static const char *find_generator(char *settings)
{
    static const char sign[] = "startproject' using Django ";
    char *version = settings != NULL ? strstr(settings, sign) : NULL;

    if (version == NULL) {
        return NULL;
    }
    version += strlen(sign);
    const size_t major = strspn(version, DIGITS);
    const size_t minor = version[major] == '.' ? strspn(version + major + 1, DIGITS) : 0;
    if (major == 0 || minor == 0) {
        return NULL;
    }
    version[major + 1 + minor] = '\0';
    return version;
}

void python_supply_django(struct app *app, const char *folder)
{
    char name[APP_WORD_SIZE];

    if (app->kind != APP_PROGRAM || app->pip[0] != '\0' || !app_has(folder, "manage.py")) {
        return;
    }
    char *settings = app_has(folder, "django") ? NULL : read_settings(app, folder, name);
    /* An edited project without a manifest may rely on the packages of its hosts. */
    const bool is_unedited = app->turns_debug_off && settings != NULL && sets_debug(settings);
    const char *series = find_generator(settings);
    if (series != NULL && (is_unedited || !app->is_new) && app_follows(app, "django")) {
        (void)snprintf(app->pip, sizeof app->pip, "%s" PIP_INSTALL " 'Django==%.20s.*' && %s%s",
                       STEP_BEGIN, series, python_install_gunicorn, STEP_END);
        app->installs_own = true;
        app->django_major = (unsigned)strtoul(series, NULL, 10);
    } else if (app->turns_debug_off) {
        app_note(&(struct app_file){.app = app, .name = "manage.py"}, 0,
                 "the app lists no dependencies, so Django's development server runs unless the "
                 "host has gunicorn: add Django to requirements.txt");
    }
    free(settings);
}

/* Loads the app as `flask run` does: with .env and .flaskenv, ignoring a call of app.run(), and in
 * the process that serves requests. Its arguments are the app and the port. */
static const char flask_program[] =
    "import os, sys\n"
    "_, name, port = sys.argv\n"
    "sys.path.append(os.getcwd() + \"/" GUNICORN_DIRECTORY "\")\n"
    "from flask import cli\n"
    "try:\n"
    " from gunicorn.app.base import BaseApplication\n"
    "except ImportError:\n"
    " print(\"warning: gunicorn is not installed, so the built-in server runs\")\n"
    " sys.argv = [\"flask\", \"--app\", name, \"run\", \"-h\", \"0.0.0.0\", \"-p\", port, "
    "\"--no-debugger\"]\n"
    " os.execv(sys.executable, [sys.executable, \"-m\"] + sys.argv)\n"
    "class Server(BaseApplication):\n"
    " def load_config(self):\n"
    "  for pair in (\"bind\", \"0.0.0.0:\" + port), (\"threads\", 32), (\"accesslog\", \"-\"), "
    "(\"timeout\", 0):\n"
    "   self.cfg.set(*pair)\n"
    " def load(self):\n"
    "  os.environ[\"FLASK_RUN_FROM_CLI\"] = \"true\"\n"
    "  if cli.get_load_dotenv():\n"
    "   cli.load_dotenv()\n"
    "  return cli.ScriptInfo(app_import_path=name).load_app()\n"
    "Server().run()\n";

void python_start_flask(struct app *app, const char *file, const char *module, const char *name,
                        bool installs)
{
    FLY_CHECK((size_t)snprintf(app->exports, sizeof app->exports, "flask_with_gunicorn='%s'; ",
                               flask_program) < sizeof app->exports);
    app_start(app, APP_BY_OTHER, file, "python3 -c \"$flask_with_gunicorn\" %s%s%s $PORT", module,
              name[0] != '\0' ? ":" : "", name);
    app->starts_flask = true;
    app->gunicorn = APP_GUNICORN_EMBEDDED;
    if (!installs && app->command == NULL) {
        app_note(&(struct app_file){.app = app, .name = file}, 0,
                 "the app lists no dependencies, so Flask's development server runs unless the "
                 "host has gunicorn: add Flask to requirements.txt");
    }
}
