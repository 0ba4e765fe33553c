/* app: how a folder's program starts, by the files that people have, and what is said of the rest.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "client/lib/scratch.h"
#include "client/source/detect/app.h"
#include "proto/base/check.h"

enum { FILES_MAX = 3, ROOM = 16384 };

struct file {
    const char *name;
    const char *text;
};

static char folder[SCRATCH_PATH_SIZE];

static void write_files(const struct file *files)
{
    assert_true(scratch_folder(folder));
    for (size_t i = 0; i < FILES_MAX && files[i].name != NULL; i++) {
        char path[SCRATCH_PATH_SIZE + 64];
        char *slash = NULL;
        (void)snprintf(path, sizeof path, "%s/%s", folder, files[i].name);
        if ((slash = strrchr(files[i].name, '/')) != NULL) {
            path[strlen(folder) + 1 + (size_t)(slash - files[i].name)] = '\0';
            assert_int_equal(mkdir(path, 0700), 0);
            path[strlen(path)] = '/';
        }
        FILE *out = fopen(path, "we");
        assert_non_null(out);
        assert_true(fputs(files[i].text, out) >= 0);
        assert_int_equal(fclose(out), 0);
    }
}

static int put_processes(const struct app *app, char *out)
{
    const char *name = NULL;
    json_t *process = NULL;
    int size = 0;

    json_object_foreach(app->processes, name, process)
    {
        char *text = json_dumps(process, JSON_COMPACT | JSON_SORT_KEYS);
        size += snprintf(out + size, ROOM, " +%s=%s", name, text);
        free(text);
    }
    return size;
}

/* All that was found on one line, then the notes; or the refusal. */
static void tell(const struct file *files, char out[static ROOM])
{
    static const char *const kinds[] = {"unknown", "program", "site", "image", "build"};
    struct fly_error error = {0};
    struct app app;
    const json_t *note = NULL;
    size_t i = 0;

    write_files(files);
    app_init(&app);
    if (app_find(&app, folder, &error) != FLY_OK) {
        (void)snprintf(out, ROOM, "%s", error.text);
    } else {
        char *env = json_dumps(app.env, JSON_COMPACT | JSON_SORT_KEYS);
        const char *what = app.kind == APP_PROGRAM ? app.start
                           : app.kind == APP_SITE  ? app.site
                           : app.kind == APP_IMAGE ? app.image
                                                   : app.build;
        int size = snprintf(out, ROOM, "%s '%s' by %s", kinds[app.kind], what, app.why);
        size += app.name[0] != '\0' ? snprintf(out + size, ROOM, " name=%s", app.name) : 0;
        size += app.port != 0 ? snprintf(out + size, ROOM, " port=%u", app.port) : 0;
        size += app.health[0] != '\0' ? snprintf(out + size, ROOM, " health=%s", app.health) : 0;
        size += app.cores != 0 ? snprintf(out + size, ROOM, " cores=%u", app.cores) : 0;
        size += app.memory_bytes != 0 ? snprintf(out + size, ROOM, " memory=%llu",
                                                 (unsigned long long)app.memory_bytes)
                                      : 0;
        size += app.worker ? snprintf(out + size, ROOM, " worker") : 0;
        size += app_turns_on(&app, "private") ? snprintf(out + size, ROOM, " private") : 0;
        size += app_turns_on(&app, "http2") ? snprintf(out + size, ROOM, " http2") : 0;
        for (size_t k = 0; k < app.published.count; k++) {
            char port[PUBLISHED_TEXT_SIZE];
            published_format(&app.published.ports[k], port);
            size += snprintf(out + size, ROOM, " %s", port);
        }
        size += app.npm[0] != '\0' ? snprintf(out + size, ROOM, " npm") : 0;
        size += app.pip[0] != '\0' ? snprintf(out + size, ROOM, " pip") : 0;
        size +=
            app.release[0] != '\0' ? snprintf(out + size, ROOM, " release='%s'", app.release) : 0;
        size += put_processes(&app, out + size);
        if (json_array_size(app.mounts) > 0) {
            char *mounts = json_dumps(app.mounts, JSON_COMPACT);
            size += snprintf(out + size, ROOM, " %s", mounts);
            free(mounts);
        }
        size += strcmp(env, "{}") != 0 ? snprintf(out + size, ROOM, " %s", env) : 0;
        json_array_foreach(app.notes, i, note)
        {
            size += snprintf(out + size, ROOM, "\n%s", json_string_value(note));
        }
        free(env);
    }
    app_fini(&app);
    scratch_remove(folder);
}

static void test_found(void **state)
{
    static const struct {
        struct file files[FILES_MAX];
        const char *found;
    } rows[] = {
        {{{"index.html", "hi"}}, "site '' by index.html"},
        {{{"public/index.html", "hi"}}, "site 'public' by public/index.html"},
        {{{"Staticfile", "root: web\n"}}, "site 'web' by Staticfile"},
        {{{"Staticfile", "root: ../..\n"}},
         "Staticfile refers to the directory ../.., which is not in the app's directory"},
        {{{"Staticfile", ""}, {"index.html", "hi"}}, "site '' by Staticfile"},
        {{{"server.js", ""}, {"index.html", "hi"}}, "program 'node server.js' by server.js"},
        {{{"package.json", "{\"scripts\": {\"start\": \"node a.js\"}, \"main\": \"b.js\"}"}},
         "program 'node a.js' by package.json: scripts.start"},
        {{{"package.json", "{\"main\": \"b.js\", \"dependencies\": {\"express\": \"5\"}}"},
          {"b.js", ""}},
         "program 'node b.js' by package.json: main npm"},
        {{{"Procfile", "# all\nweb: gunicorn a:b\r\nworker: ./w\n"},
          {"requirements.txt", "gunicorn\n"}},
         "program 'gunicorn a:b' by Procfile: web pip +worker={\"command\":\"./w\"}"},
        {{{"Procfile", "Mail: ./m\nweb: ./s"}},
         "program './s' by Procfile: web +mail={\"command\":\"./m\"}"},
        {{{"Procfile", "worker: ./w"}}, "program './w' by Procfile: worker worker"},
        {{{"Procfile", "release: ./m\nweb: ./w"}}, "program './w' by Procfile: web release='./m'"},
        {{{"requirements.txt", "Flask\ngunicorn\n"}, {"app.py", "shop = Flask(__name__)\n"}},
         "program 'python3 -m gunicorn -b 0.0.0.0:$PORT app:shop' by app.py pip"},
        {{{"pyproject.toml", "[project]\ndependencies = ['fastapi']"},
          {"main.py", "x = FastAPI()"}},
         "program 'python3 -m uvicorn main:x --host 0.0.0.0 --port $PORT' by main.py pip"},
        {{{"app.py", "print(1)"}}, "program 'python3 app.py' by app.py"},
        {{{"Dockerfile", "FROM x"}, {"app.py", ""}}, "build 'Dockerfile' by Dockerfile"},
        {{{"Dockerfile", "FROM x"}, {"Procfile", "release: ./m"}},
         "build 'Dockerfile' by Dockerfile release='./m'"},
        {{{"package.json", "{\"scripts\": {\"prestart\": \"./m\", \"start\": \"node a.js\"}}"}},
         "program './m && node a.js' by package.json: scripts.start"},
        {{{"package.json", "{\"scripts\": {\"build\": \"tailwind\"}}"}, {"index.html", "hi"}},
         "site '' by index.html npm"},
        {{{"pyproject.toml", "[tool.poetry.dependencies]\nflask = '3'"}, {"app.py", ""}},
         "program 'python3 app.py' by app.py\npyproject.toml: Poetry's dependencies are not "
         "installed without poetry.lock: run poetry lock"},
        {{{"pdm.lock", ""}, {"app.py", ""}},
         "program 'python3 app.py' by app.py\npdm.lock: its versions are not installed, because "
         "pyproject.toml is missing"},
    };
    char got[ROOM];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        tell(rows[i].files, got);
        assert_string_equal(got, rows[i].found);
    }
}

static void test_manifests(void **state)
{
    static const struct {
        struct file files[FILES_MAX];
        const char *found;
    } rows[] = {
        {{{"fly.toml", "app = 'Shop'\nprimary_region = 'sin'\n[env]\nA = 'x'\nB = 5\n[build]\n"
                       "image = 'me/shop:3'\n[http_service]\ninternal_port = 3_000\n"
                       "auto_stop_machines = 'off'\n[[http_service.checks]]\npath = '/up'\n"
                       "timeout = '5s'\n[[vm]]\nsize = 'shared-cpu-2x'\nmemory = '256mb'\n"}},
         "image 'me/shop:3' by fly.toml: build.image name=shop port=3000 health=/up cores=2 "
         "memory=256000000 {\"A\":\"x\",\"B\":\"5\"}"},
        {{{"flylight.toml", "[processes]\nweb = './w'\n[vm]\nmemory_mb = 512\ncpus = 4\n"}},
         "program './w' by flylight.toml: processes.web cores=4 memory=512000000"},
        {{{"fly.toml", "swap_size_mb = 512\nkill_signal = 'SIGINT'\nauto_rollbck = 1\n"
                       "[[services]]\ninternal_port = '8080'\n[[services.ports]]\nforce_https = "
                       "true\n"},
          {"index.html", ""}},
         "site '' by index.html port=8080\nfly.toml:1: swap_size_mb: VMs have no swap\n"
         "fly.toml:3: unknown key auto_rollbck is ignored\n"
         "fly.toml:7: services.ports.force_https is ignored: an entry of ports needs a port from 1 "
         "to 65535"},
        {{{"fly.toml", "app = 'a'\n"}, {"Procfile", "web: ./w"}},
         "program './w' by Procfile: web name=a"},
        {{{"fly.toml", "[processes]\napp = 'run me'\n[http_service]\ninternal_port = 80\n"},
          {"Dockerfile", "FROM x"}},
         "build 'Dockerfile' by fly.toml: processes.app port=80"},
        {{{"fly.toml", "[mounts]\nsource = 'my_data'\ndestination = '/data'\ninitial_size = '2gb'\n"
                       "[deploy]\nrelease_command = 'make db'\n"},
          {"Procfile", "web: ./w"}},
         "program './w' by Procfile: web release='make db' [\"my-data:/data:2gb\"]"},
        {{{"fly.toml", "[[mounts]]\nsource = 'x'\n"}, {"Procfile", "release: ./m\nworker: ./w"}},
         "program './w' by Procfile: worker worker release='./m'\nfly.toml:2: mounts.source is "
         "ignored: "
         "a volume needs a source and a destination, such as source = \"data\" and destination = "
         "\"/data\""},
        {{{"fly.toml", "[processes]\njobs = './j'\nserver = './s'\n[http_service]\nprocesses = "
                       "['server']\n[[vm]]\nsize = 'performance-2x'\n"}},
         "program './s' by fly.toml: processes.server cores=2 memory=4000000000 "
         "+jobs={\"command\":\"./j\"}"},
        {{{"fly.toml", "a = \n"}}, "fly.toml:1: the value is missing"},
        {{{"shipwreck.toml", "\n[app]\nname=\"goat\"\n[config]\n"
                             "lang=\"python3\"\ntest=\"\"\nrun=\"python3 ./m.py\"\nport=9000\n"
                             "[env-vars]\nA=\"b c\""}},
         "program 'python3 ./m.py' by shipwreck.toml: config.run name=goat port=9000 "
         "{\"A\":\"b c\"}"},
        {{{"shipwreck.toml", "[config]\nlang=\"static\"\nrun=\"\"\n"}, {"index.html", ""}},
         "site '' by index.html"},
        {{{"shipwreck.toml", "[config]\nrun=\"npm start\"\n"},
          {"package.json", "{\"scripts\": {\"start\": \"node a.js\"}}"}},
         "program 'node a.js' by shipwreck.toml: config.run"},
        {{{"shipwreck.toml", "[app]\nnam=\"x\"\n"}, {"server.js", ""}},
         "program 'node server.js' by server.js\nshipwreck.toml:2: unknown key app.nam is ignored"},
        {{{"shipwreck.toml", "[ppa]\nx=1\n"}},
         "shipwreck.toml:1: unknown table [ppa]: expected [app], [config] or [env-vars]"},
        {{{"Procfile", "web node\n"}},
         "Procfile:1: expected NAME: COMMAND, such as web: node server.js"},
        {{{"package.json", "{\n\"a\": }"}}, "package.json:2: unexpected token near '}'"},
    };
    char got[ROOM];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        tell(rows[i].files, got);
        assert_string_equal(got, rows[i].found);
    }
}

static void test_no_setting_is_lost(void **state)
{
    static const struct {
        struct file files[FILES_MAX];
        const char *part;
    } rows[] = {
        {{{"fly.toml", "deploy.release_command = 'm'\nprocesses.web = 'w'\n[experimental]\n"}},
         "release='m'"},
        {{{"fly.toml", "processes.web = 'w'\n[[deploy]]\nrelease_command = 'm'\n"}}, "release='m'"},
        {{{"fly.toml", "processes.web = 'w'\n"}, {"Procfile", "release: m\nweb: x"}},
         "'w' by fly.toml: processes.web worker release='m'"},
        {{{"fly.toml", "build.image = 'i'\n"}, {"Procfile", " release : m\r\n"}}, "release='m'"},
        {{{"shipwreck.toml", "config.run = 'w'\n"}, {"Procfile", "release: m"}}, "release='m'"},
        {{{"fly.toml", "deploy.release_command = 'm'\n"}, {"Procfile", "release:\nweb: w"}},
         "release='m'"},
        {{{"fly.toml", "deploy.release_command = 'm'\n"}, {"Procfile", "release: n\nweb: w"}},
         "Procfile:1: the app already has the release command 'm'"},
        {{{"fly.toml", "deploy.release_command = ['m']\n"}}, "must be a string"},
        {{{"fly.toml", "[build]\nrelease_command = 'm'\n"}}, "fly.toml:2: release_command belongs"},
        {{{"fly.toml", "deploy.release_command = 'm'\n"}, {"flylight.toml", "app = 'a'"}},
         "only flylight.toml is read"},
        {{{"fly.toml", "processes.web = 'w'\n[[services]]\ninternal_port = 81\n"
                       "http_checks = [{}, {path = '/up'}]\n[http_service]\n[checks.a]\n"}},
         "port=81 health=/up"},
        {{{"fly.toml",
           "processes = {web = 'w', dns = 'd'}\n"
           "[[services]]\ninternal_port = 81\nports = [{port = 80, handlers = ['http']},"
           "{port = 443, handlers = ['tls', 'http'], http_options.h2_backend = true}]\n"
           "[[services]]\ninternal_port = 22\nports = [{port = 2222}]\n"
           "[[services]]\nprocesses = ['dns']\nports = [{port = 53}]\n"}},
         "port=81 http2 2222:22/tcp +dns"},
        {{{"fly.toml", "processes.app = 'w'\n[[services]]\nprotocol = 'udp'\ninternal_port = 54\n"
                       "ports = [{start_port = 53, end_port = 54}]\n"}},
         " worker 53:54/udp 54:54/udp"},
        {{{"fly.toml", "processes.app = 'w'\n[[services]]\ninternal_port = 1883\n"
                       "ports = [{port = 8883, handlers = ['tls']}]\n"}},
         "port=1883\nfly.toml:4: port 8883 is not published: the handler tls"},
        {{{"flylight.toml", "publish = [25, '53/udp']\nprocesses.app = 'w'\n"}},
         " 25:25/tcp 53:53/udp"},
        {{{"flylight.toml", "publish = ['1:2', '1:3']\n"}},
         "toml:1: port 1/tcp cannot lead to both"},
        {{{"flylight.toml", "private = true\nprocesses.app = 'w'\n"}}, " private"},
        {{{"flylight.toml", "private = 'yes'\n"}}, "private must be true or false"},
        {{{"fly.toml", "processes = {web = 'w', jobs = 'j'}\n"
                       "vm = [{cpus = 4, processes = ['jobs']}, {cpus = 2}]\n"}},
         "cores=2"},
        {{{"flylight.toml", "[processes]\nweb = 'w'\ncache = {image = 'redis', count = 0}\n"}},
         "+cache={\"cores\":0,\"count\":0,\"image\":\"redis\""},
        {{{"flylight.toml", "[processes.web]\nimage = 'nginx'\ncpus = 3\n[vm]\ncpus = 2\n"}},
         "image 'nginx' by flylight.toml: processes.web cores=3"},
        {{{"flylight.toml", "[processes.jobs]\nmemory = '1gb'\n"}, {"Procfile", "web: w\njobs: j"}},
         "'w' by Procfile: web +jobs={\"command\":\"j\",\"cores\":0,\"memory_bytes\":1000000000}"},
        {{{"flylight.toml", "[processes.jobs]\ncount = 2\n"}, {"Procfile", "web: w"}},
         "the process jobs needs a command or an image"},
        {{{"flylight.toml", "[processes]\nweb = 'w'\njobs = {command = 'j', count = -1}\n"}},
         "flylight.toml:3: count must be 0 to 1000"},
        {{{"fly.toml", "[processes]\nweb = 'w'\nrelease = 'r'\n"}},
         "fly.toml:3: invalid process name 'release'"},
        {{{"flylight.toml", "sleep = 5\n"}}, "flylight.toml:1: sleep must be a time"},
        {{{"fly.toml", "[http_service]\nauto_stop_machines = 'yes'\n"}},
         "fly.toml:2: auto_stop_machines must be"},
        {{{"Procfile", "web: w\rrelease: m\r"}}, "'w' by Procfile: web release='m'"},
        {{{"fly.toml", "processes.web = 'w'\nmount = {source = 'a', destination = '/a'}\n"
                       "[[compute]]\ncpus = 3\n"}},
         "cores=3 worker [\"a:/a\"]"},
        {{{"Procfile", "web: a\nweb: b"}}, "'b' by Procfile: web\nProcfile:1: web is ignored"},
        {{{"fly.toml", "processes.web = 'w'\nhttp_service.internal_port = 80\nenv.PORT = 81\n"}},
         "fly.toml:3: env.PORT is ignored: PORT is always the app's port, which is 80"},
        {{{"fly.toml", "[processes]\nweb = 'w'\njobs = 'a'\nJobs = 'b'\n"}},
         "fly.toml:4: the process Jobs is declared twice"},
        {{{"fly.toml", "kill_timeout = [1]\n"}}, "fly.toml:1: kill_timeout is invalid"},
    };
    char got[ROOM];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        tell(rows[i].files, got);
        if (strstr(got, rows[i].part) == NULL) {
            fail_msg("row %zu: %s", i, got);
        }
    }
}

static void test_script(void **state)
{
    char script[APP_SCRIPT_SIZE];
    struct app app;

    (void)state;
    app_init(&app);
    (void)snprintf(app.start, sizeof app.start, "A=1 node x.js");
    app_script(&app, true, script);
    assert_non_null(strstr(script, "/app && echo \"$FLY_VM\" >$d/vm || exit 1; fi; "));
    assert_non_null(strstr(script, "; exec env A=1 node x.js"));
    (void)snprintf(app.start, sizeof app.start, "exec ./x");
    app_script(&app, true, script);
    assert_non_null(strstr(script, "; exec ./x"));
    (void)snprintf(app.start, sizeof app.start, "cd src && ./x");
    (void)snprintf(app.npm, sizeof app.npm, "npm ci");
    (void)snprintf(app.pip, sizeof app.pip, "pip install x");
    app_script(&app, true, script);
    assert_non_null(
        strstr(script, "&& npm ci && pip install x && echo \"$FLY_VM\" >$d/vm || exit 1; fi; "));
    assert_non_null(strstr(script, "; cd src && ./x"));
    app_fini(&app);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_found),
        cmocka_unit_test(test_manifests),
        cmocka_unit_test(test_no_setting_is_lost),
        cmocka_unit_test(test_script),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
