/* Which tool builds a project, what starts it, and whether its packages may be cached. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "client/lib/scratch.h"
#include "client/source/detect/app.h"
#include "proto/base/check.h"

enum { FILES_MAX = 4, TEXT_SIZE = 2 * APP_SCRIPT_SIZE };

struct row {
    const char *files[FILES_MAX][2];
    const char *expected; /* a part of what `describe` writes */
};

#define MAIN "package main\nfunc main() {}"
#define SERVER "\"scripts\": {\"start\": \"node a.js\"}"
#define DEPENDS(name) "{" SERVER ", \"dependencies\": {" name "}}"
#define BUILDS(name) "{\"scripts\": {\"build\": \"b\"}, \"devDependencies\": {\"" name "\": \"1\"}}"

static void describe(const struct row *row, char out[static TEXT_SIZE])
{
    static struct app app;
    char folder[SCRATCH_PATH_SIZE];
    char path[SCRATCH_PATH_SIZE + 64];
    struct fly_error error = {0};

    assert_true(scratch_folder(folder));
    for (size_t i = 0; i < FILES_MAX && row->files[i][0] != NULL; i++) {
        (void)snprintf(path, sizeof path, "%s/%s", folder, row->files[i][0]);
        for (char *slash = strchr(path + strlen(folder) + 1, '/'); slash != NULL;
             slash = strchr(slash + 1, '/')) {
            *slash = '\0';
            (void)mkdir(path, 0700);
            *slash = '/';
        }
        FILE *file = fopen(path, "we");
        assert_non_null(file);
        assert_true(fputs(row->files[i][1], file) >= 0);
        assert_int_equal(fclose(file), 0);
    }
    app_init(&app);
    if (app_find(&app, folder, &error) != FLY_OK) {
        (void)snprintf(out, TEXT_SIZE, "refused: %s", error.text);
    } else {
        (void)snprintf(out, TEXT_SIZE, "%s%s [%s] %s %s %s %s %s",
                       app.language == APP_HUGO     ? "Hugo "
                       : app.language == APP_JEKYLL ? "Jekyll "
                                                    : "",
                       app.kind != APP_SITE ? "program"
                       : app.single_page    ? "single page"
                                            : "site",
                       app.start, app.installs_own ? "uncached" : "reusable", app.exports, app.npm,
                       app.pip, app.build_npm);
    }
    app_fini(&app);
    scratch_remove(folder);
}

static void check(const struct row *rows, size_t count)
{
    static char text[TEXT_SIZE];

    for (size_t i = 0; i < count; i++) {
        describe(&rows[i], text);
        if (strstr(text, rows[i].expected) == NULL) {
            fail_msg("expected '%s' in: %s", rows[i].expected, text);
        }
    }
}

static void test_tools(void **state)
{
    static const struct row rows[] = {
        {{{"package.json", "{\"scripts\": {\"start\": \"npm run up\", \"up\": \"tsc && node a\"}, "
                           "\"devDependencies\": {\"typescript\": \"5\"}}"}},
         "npm install --include=dev"},
        {{{"package.json", DEPENDS("\"a\": \"1\"")}, {"package-lock.json", ""}},
         "run npm ci --omit=dev"},
        {{{"package.json", DEPENDS("\"a\": \"1\"")}, {"pnpm-lock.yaml", "lockfileVersion: '6.0'"}},
         "pnpm@8 && hash -r && run pnpm install --frozen-lockfile"},
        {{{"package.json", DEPENDS("\"a\": \"1\"")}, {"yarn.lock", "#\n__metadata:"}},
         "run yarn install --immutable"},
        {{{"package.json", "{\"workspaces\": [], \"packageManager\": \"pnpm@9.1.0+sha1.0\"}"},
          {"server.js", ""}},
         "pnpm@9.1.0 &&"},
        {{{"package.json", "{\"workspaces\": [], \"packageManager\": \"pnpm@9; x\"}"}},
         "refused: package.json: packageManager"},
        {{{"package.json", "{" SERVER ", \"version\": \"1'\"}"}}, "npm_package_version='1'\\''';"},
        {{{"pyproject.toml", "[project]"}, {"uv.lock", ""}, {"app.py", ""}},
         "run uv sync --locked"},
        {{{"pyproject.toml", "[tool.poetry]"}, {"poetry.lock", ""}, {"app.py", ""}},
         "run poetry install --only main --no-root --no-interaction) && (cd"},
        {{{"pyproject.toml", "[build-system]\n[tool.poetry.scripts]"},
          {"poetry.lock", ""},
          {"app.py", ""}},
         "--no-deps . && (cd"},
        {{{"pyproject.toml", "[project]\ndependencies = ['a']"}, {"pdm.lock", ""}, {"app.py", ""}},
         "run pdm lock --check && run pdm sync"},
        {{{"Pipfile", "gunicorn"}, {"Pipfile.lock", ""}, {"app.py", "a = Flask(b)"}},
         "gunicorn -b 0.0.0.0:$PORT app:a] uncached"},
        {{{"Pipfile", ""}, {"Pipfile.lock", ""}, {"app.py", ""}},
         "run pipenv verify && run pipenv sync"},
        {{{"Pipfile", ""}, {"Pipfile.lock", ""}, {"requirements.txt", "a"}, {"app.py", ""}},
         "run pipenv sync) || exit;"},
        {{{"pyproject.toml", ""}, {"poetry.lock", ""}, {"requirements.txt", "a"}, {"app.py", ""}},
         "requirements.txt is installed instead of poetry.lock"},
        {{{"Pipfile.lock", ""}, {"requirements.txt", "a"}, {"app.py", ""}},
         "-r requirements.txt && { [ ! -d .packages ]"},
        {{{"go.mod", ""}, {"a.go", "package main\nfunc main() {}"}}, "run go build -o bin/app '.'"},
        {{{"go.mod", ""}, {"Procfile", "web: shop"}}, "run go install ./..."},
        {{{"go.mod", "module a.org/shop/v2"}, {"cmd/shop/a.go", MAIN}, {"cmd/tool/a.go", MAIN}},
         "go build -o bin/app './cmd/shop'"},
        {{{"go.mod", "module a.org/mall"}, {"cmd/shop/a.go", MAIN}, {"cmd/tool/a.go", MAIN}},
         "refused: go.mod"},
        {{{"go.mod", "require a.org/go-sqlite3 v1"},
          {"a.go", MAIN},
          {"Makefile", "TAGS=sqlite_json,sqlite_fts5\n"}},
         "GOFLAGS=\"-tags=sqlite_fts5,sqlite_json $GOFLAGS\" && need go"},
        {{{"requirements.txt", "flask"}, {"wsgi.py", "from shop import app"}}, "\" wsgi $PORT]"},
        {{{"requirements.txt", "flask"}, {".flaskenv", "A=1\nFLASK_APP='shop.web'\n"}},
         "\" shop.web $PORT]"},
        {{{"requirements.txt", "flask"}, {".flaskenv", "FLASK_APP=a;b"}}, "refused: "},
        {{{"requirements.txt", "flask"}, {"wsgi.py", "from main import app"}, {"main.py", ""}},
         "python3 main.py]"},
        {{{"config.ru", ""}, {"Gemfile", "gem 'thin'"}}, "[bundle exec thin start"},
    };

    (void)state;
    check(rows, FLY_ARRAY_COUNT(rows));
}

static void test_only_manifests_are_cached(void **state)
{
    static const struct row rows[] = {
        {{{"package.json", DEPENDS("\"a\": \"^1\"")}}, "reusable"},
        {{{"package.json", DEPENDS("\"a\": \"./a\"")}}, "uncached"},
        {{{"package.json", DEPENDS("\"a\": \"file:a\"")}}, "uncached"},
        {{{"package.json", "{\"scripts\": {\"prepare\": \"x\"}}"}, {"server.js", ""}}, "uncached"},
        {{{"requirements.txt", "a==1 \\\n  --hash=x\n# a/b\n"}, {"app.py", ""}}, "reusable"},
        {{{"requirements.txt", "a\n."}, {"app.py", ""}}, "uncached"},
        {{{"requirements.txt", "libs/a"}, {"app.py", ""}}, "uncached"},
        {{{"requirements.txt", "-r base.txt"}, {"app.py", ""}}, "uncached"},
    };

    (void)state;
    check(rows, FLY_ARRAY_COUNT(rows));
}

#define EXPRESS                                                                                    \
    {                                                                                              \
        "package.json", "{\"dependencies\": {\"express\": \"4\"}}"                                 \
    }

static void test_start(void **state)
{
    static const struct row rows[] = {
        {{{"package.json", BUILDS("vite")}, {"main.js", ""}}, "single page []"},
        {{{"package.json", "{\"scripts\": {\"start\": \"eleventy --serve\", \"build\": \"b\"},"
                           "\"dependencies\": {\"@11ty/eleventy\": \"3\"}}"}},
         "site []"},
        {{{"package.json", DEPENDS("\"a\": \"workspace:*\"")}}, "deploy the workspace's root"},
        {{{"package.json", BUILDS("@types/bun")}, {"index.ts", ""}}, "program [bun index.ts]"},
        {{{"package.json", BUILDS("astro")}}, "site []"},
        {{{"package.json", BUILDS("next")}}, "program [next start]"},
        {{{"package.json", BUILDS("next")}, {"next.config.js", "output: 'export'"}}, "site []"},
        {{{"package.json", "{\"scripts\": {\"start\": \"react-scripts start\", \"build\": \"b\"},"
                           "\"dependencies\": {\"react-scripts\": \"5\"}}"}},
         "single page []"},
        {{{"index.html", "<script src=\"app.js\">"}, {"app.js", ""}}, "site []"},
        {{{"package.json", BUILDS("vite")}, {"manage.py", ""}}, "_debug\" 0.0.0.0"},
        {{{"requirements.txt", "flask\ngunicorn"}, {"wsgi.py", "a = create_app()"}}, "wsgi:a]"},
        {{{"requirements.txt", "flask"}, {"app.py", "def create_app():"}}, "app:'create_app()'"},
        {{{"package.json", BUILDS("vite")}, {"composer.json", ""}},
         "cannot tell how this PHP app starts"},
        {{{"Procfile", "web: bundle exec puma"}, {"Gemfile", ""}}, "program [bundle exec puma]"},
        {{{"Gemfile", "gem 'puma'"}, {"config.ru", ""}}, "program [bundle exec puma -b"},
        {{{"Gemfile", ""}, {"index.html", ""}}, "cannot tell how this Ruby app starts"},
        {{{"Procfile", "web: vendor/bin/heroku-php-apache2"}, {"index.php", ""}},
         "[apache2-foreground]"},
        {{{"Cargo.toml", "[[bin]]\nname = 'a'"}}, "program [target/release/a]"},
        {{{"Cargo.toml", "[[bin]]\nname = 'a; b'"}}, "cannot tell how this Rust app starts"},
        {{{"pom.xml", ""}}, "-jar .flylight-tools/app.jar]"},
        {{{"deno.json", "{}"}, {"main.ts", "export default {}"}},
         "[deno serve -A --port $PORT main.ts]"},
        {{{"deno.json", "{\"start\": \"deno run dev.ts\"}"}, {"main.ts", ""}},
         "[deno run -A main.ts]"},
        {{{"package.json", "{\"module\": \"a.ts\"}"}, {"a.ts", ""}, {"bun.lock", ""}},
         "[bun a.ts]"},
        {{{"mix.exs", ""}}, "Elixir apps need a Dockerfile"},
        {{{"Dockerfile", "FROM a\nFROM scratch AS flylight-site\n"}}, "site []"},
        {{{"package.json",
           "{\"scripts\": {\"docs:build\": \"b\"}, \"dependencies\": {\"vitepress\": \"1\"}}"}},
         "run npm run docs:build"},
        {{EXPRESS, {"src/app.js", "module.exports = app"}, {"src/index.js", "app.listen(3000)"}},
         "[node src/index.js]"},
        {{EXPRESS, {"src/index.js", "render(page)"}}, "refused: cannot"},
        {{{"package.json", "{}"}, {"src/index.js", "history.listen(f)"}}, "refused: cannot"},
        {{{".htaccess", "Options -Indexes\r\n\tDirectoryIndex index.html a.php\r\n"},
          {"a.php", ""}},
         "[apache2-foreground]"},
        {{{".htaccess", "# DirectoryIndex a.php"}, {"a.php", ""}}, "refused: cannot"},
        {{{".htaccess", "DirectoryIndex index.php"}, {"index.html", ""}}, "site []"},
        {{{"run.py", "app.run()"}}, "a Dockerfile, a Compose file, or a Procfile"},
        {{{"docker/Dockerfile", ""}, {"compose.prod.yml", ""}, {"web/package.json", "{}"}},
         "; found compose.prod.yml, docker/Dockerfile, web/package.json; to deploy one directory"},
        {{{"Staticfile", ""}, {"config.PHP", ""}}, "refused: config.PHP is server code"},
        {{{"requirements.txt", "Flask"}, {"shop.py", ""}, {"index.html", ""}}, "refused: cannot"},
    };

    (void)state;
    check(rows, FLY_ARRAY_COUNT(rows));
}

#define NEXT(more)                                                                                 \
    "{\"scripts\": {\"build\": \"b\"}, \"devDependencies\": {\"tool\": \"1\"}, "                   \
    "\"dependencies\": {\"next\": \"1\", \"react\": \"1\"" more "}}"
#define REACT_DOM ", \"react-dom\": \"1\""
#define KEEPS "rm -rf .next/cache && rm -rf /data/.build)"

static void test_built_server_loses_development_packages(void **state)
{
    static const struct row rows[] = {
        {{{"package.json", BUILDS("nuxt")}}, "rm -rf node_modules;"},
        {{{"package.json", BUILDS("nuxt")}, {"Procfile", "release: migrate"}}, KEEPS},
        {{{"package.json", BUILDS("nuxt")}, {"Procfile", "web: nuxt start"}}, KEEPS},
        {{{"package.json", NEXT(REACT_DOM)}}, "npm prune --omit=dev"},
        {{{"package.json", NEXT(REACT_DOM)}, {"pnpm-lock.yaml", ""}}, "pnpm prune --prod"},
        {{{"package.json", NEXT(REACT_DOM)}, {"yarn.lock", ""}}, KEEPS},
        {{{"package.json", NEXT("")}}, KEEPS},
        {{{"package.json", NEXT(REACT_DOM)}, {"next.config.ts", ""}}, KEEPS},
        {{{"package.json", NEXT(REACT_DOM)}, {"next.config.js", "require('tool')"}}, KEEPS},
        {{{"package.json", BUILDS("typescript")}, {"server.js", ""}}, KEEPS},
    };

    (void)state;
    check(rows, FLY_ARRAY_COUNT(rows));
}

#define STARTS(start, more) "{\"scripts\": {\"start\": \"" start "\"" more "}}"
#define SCRIPT(name, text) ", \"" name "\": \"" text "\""
#define FLASK(arguments) "a = Flask(__name__)\nif __name__ == '__main__':\n  a.run(" arguments ")\n"
#define MANAGE "os.environ.setdefault('DJANGO_SETTINGS_MODULE', 'settings')"

static void test_source_is_not_published(void **state)
{
    static const struct row rows[] = {
        {{{"index.html", ""}, {"compose.yaml", ""}},
         "refused: a static site would publish compose"},
        {{{"index.html", ""}, {"docker-compose.prod.yml", ""}}, "would publish docker-compose"},
        {{{"index.html", ""}, {"compose.yaml", ""}, {"Staticfile", ""}}, "site []"},
        {{{"index.html", ""}, {"composer.yaml", ""}, {"_config.yml", ""}}, "site []"},
        {{{"index.html", "---\nlayout: a\n---\n"}}, "Jekyll site []"},
        {{{"index.html", "---\n---\n"}, {"compose.yaml", ""}}, "would publish compose"},
        {{{"Gemfile", "gem 'jekyll'"}, {"_config.yml", ""}, {"index.md", ""}}, "Jekyll site []"},
        {{{"requirements.txt", "flask"}, {"_config.yml", ""}, {"index.md", ""}}, "refused: "},
        {{{"go.mod", ""}, {"_config.yml", ""}, {"index.md", ""}}, "refused: go.mod"},
        {{{"go.mod", ""}, {"hugo.toml", ""}}, "Hugo site []"},
        {{{"Gemfile", ""}, {"_config.yml", ""}, {"index.md", ""}}, "source of a Jekyll site"},
        {{{"index.html", ""}, {"hugo.toml", ""}}, "Hugo site []"},
        {{{"index.html", ""}, {"vite.config.js", ""}}, "source of a Vite site"},
        {{{"mkdocs.yml", ""}, {"app.py", ""}}, "program [python3 app.py]"},
        {{{"package.json", STARTS("vite", "")}, {"index.html", ""}}, "a development server"},
        {{{"package.json", STARTS("npm run a", SCRIPT("a", "yarn b") SCRIPT("b", "next dev"))}},
         "a development server"},
        {{{"package.json", STARTS("run-p w:*", SCRIPT("w:a", "eleventy --serve"))}},
         "a development server"},
        {{{"package.json", STARTS("npm run start", "")}}, "program [npm run start]"},
        {{{"package.json", STARTS("vite build && vite preview", "")}}, "program [vite build"},
        {{{"package.json", STARTS("npm run build && tsx a", SCRIPT("build", "vite build"))}},
         "program [npm run build && tsx a]"},
        {{{"package.json", STARTS("node --inspect=0.0.0.0:9229 a.js", "")}}, "[node  a.js]"},
        {{{"app.py", FLASK("port=int(p),\n debug = True")}},
         "[python3 -c \"$flask_with_gunicorn\" app:a $PORT]"},
        {{{"app.py", FLASK("debug=True")}}, "port, \"--no-debugger\"]"},
        {{{"app.py", "a = Flask(b)"}, {"requirements.txt", "flask"}}, "--retries 1 gunicorn=="},
        {{{"app.py", FLASK("debug=False")}}, "[FLASK_DEBUG=0 python3 app.py]"},
        {{{"main.py", "bottle.run(debug=True)"}}, "refused: main.py starts its server in debug"},
        {{{"main.py", "# run(debug=True)\nasyncio.run(a(), debug=True)"}}, "[python3 main.py]"},
        {{{"manage.py", MANAGE}, {"settings.py", "A = 1\nDEBUG = True # !\n"}},
         "$manage_without_debug"},
        {{{"manage.py", MANAGE}, {"settings.py", "DEBUG = True\nif a:\n  DEBUG = False"}},
         "[python3 -c \"$manage_without_debug\" 0.0.0.0:$PORT]"},
        {{{"manage.py", MANAGE}, {"requirements.txt", "gunicorn"}}, "from gunicorn.app.base"},
        {{{"manage.py", MANAGE}, {"requirements.txt", "django"}}, "--retries 1 gunicorn=="},
        {{{"manage.py", MANAGE}, {"requirements.txt", "daphne"}}, "if \"daphne\" not in"},
        {{{"manage.py", MANAGE}, {"settings.py", "DEBUG = True"}, {"Procfile", "web: a"}}, "[a]"},
        {{{"manage.py", MANAGE}, {"settings.py", "DEBUG = True"}, {"Procfile", "web: a"}},
         "m.technical_500_response = page"},
    };

    (void)state;
    check(rows, FLY_ARRAY_COUNT(rows));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_tools),
        cmocka_unit_test(test_only_manifests_are_cached),
        cmocka_unit_test(test_start),
        cmocka_unit_test(test_built_server_loses_development_packages),
        cmocka_unit_test(test_source_is_not_published),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
