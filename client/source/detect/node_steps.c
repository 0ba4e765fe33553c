/* node_steps - installs and builds a Node.js project with the project's own package manager. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/source/detect/detect.h"
#include "proto/base/check.h"

enum { VERSION_SIZE = 64 };

struct manager {
    const char *name;
    char version[VERSION_SIZE]; /* "": the host's npm */
    bool locked;
};

/* Node.js trusts the host's certificate authorities only if it is told to. */
#define NODE_ENVIRONMENT                                                                           \
    "export NODE_EXTRA_CA_CERTS=${NODE_EXTRA_CA_CERTS:-/etc/ssl/certs/ca-certificates.crt} "       \
    "npm_config_audit=false npm_config_fund=false npm_config_update_notifier=false "               \
    "YARN_NODE_LINKER=node-modules YARN_ENABLE_TELEMETRY=0 YARN_GLOBAL_FOLDER=/data/.build/yarn "  \
    "NEXT_TELEMETRY_DISABLED=1 ASTRO_TELEMETRY_DISABLED=1 NUXT_TELEMETRY_DISABLED=1"

static bool is_berry(const struct manager *m)
{
    return strcmp(m->name, "yarn") == 0 && strcmp(m->version, "1") != 0 &&
           strncmp(m->version, "1.", 2) != 0;
}

/* The major version of pnpm that writes this lock file. */
static const char *pnpm_version(const char *folder, const json_t *package)
{
    if (detect_contains(folder, "pnpm-lock.yaml", "lockfileVersion: 5")) {
        return "7";
    }
    if (detect_contains(folder, "pnpm-lock.yaml", "lockfileVersion: '6")) {
        return "8";
    }
    return app_has(folder, "pnpm-workspace.yaml") || json_object_get(package, "pnpm") != NULL ? "10"
                                                                                              : "9";
}

static enum fly_status take_declared(struct manager *m, const char *declared,
                                     struct fly_error *error)
{
    static const char *const names[] = {"npm", "pnpm", "yarn", "bun"};
    const size_t name = strcspn(declared, "@");
    const char *version = declared + name + (declared[name] == '@');
    const size_t size = strspn(version, "0123456789.-abcdefghijklmnopqrstuvwxyz");

    for (size_t i = 0; i < FLY_ARRAY_COUNT(names); i++) {
        if (strlen(names[i]) == name && strncmp(declared, names[i], name) == 0 && size > 0 &&
            size < VERSION_SIZE && (version[size] == '\0' || version[size] == '+')) {
            m->name = names[i];
            (void)snprintf(m->version, sizeof m->version, "%.*s", (int)size, version);
            return FLY_OK;
        }
    }
    return fly_error_set(error, FLY_INVALID_ARGUMENT,
                         "package.json: packageManager '%.60s' is not supported: use npm, pnpm, "
                         "yarn or bun with a version, such as pnpm@9.15.0, or add a Dockerfile",
                         declared);
}

const char *node_find_bun_lock(const char *folder)
{
    if (app_has(folder, "bun.lock")) {
        return "bun.lock";
    }
    return app_has(folder, "bun.lockb") ? "bun.lockb" : NULL;
}

static enum fly_status find_manager(struct manager *m, const struct app_file *file,
                                    const char *folder, const json_t *package)
{
    const char *declared = json_string_value(json_object_get(package, "packageManager"));
    const char *const locks[][2] = {
        {"pnpm", "pnpm-lock.yaml"}, {"npm", "package-lock.json"}, {"npm", "npm-shrinkwrap.json"},
        {"yarn", "yarn.lock"},      {"bun", "bun.lock"},          {"bun", "bun.lockb"}};

    *m = (struct manager){.name = "npm"};
    if (declared != NULL) {
        if (take_declared(m, declared, file->error) != FLY_OK) {
            return FLY_INVALID_ARGUMENT;
        }
    } else if (app_has(folder, "package-lock.json")) {
        m->name = "npm";
    } else if (app_has(folder, "pnpm-lock.yaml") || app_has(folder, "pnpm-workspace.yaml")) {
        m->name = "pnpm";
        (void)snprintf(m->version, sizeof m->version, "%s", pnpm_version(folder, package));
    } else if (app_has(folder, "yarn.lock")) {
        const bool berry =
            app_has(folder, ".yarnrc.yml") || detect_contains(folder, "yarn.lock", "\n__metadata:");
        m->name = "yarn";
        (void)snprintf(m->version, sizeof m->version, "%s", berry ? "4" : "1");
    } else if (json_object_get(json_object_get(package, "engines"), "pnpm") != NULL) {
        const char *range =
            json_string_value(json_object_get(json_object_get(package, "engines"), "pnpm"));
        const char *major = range != NULL ? strpbrk(range, "123456789") : NULL;
        m->name = "pnpm";
        (void)snprintf(m->version, sizeof m->version, "%.*s",
                       major != NULL ? (int)strspn(major, "0123456789") : 1,
                       major != NULL ? major : "9");
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(locks); i++) {
        if (app_has(folder, locks[i][1]) && strcmp(locks[i][0], m->name) == 0) {
            m->locked = true;
        } else if (strcmp(locks[i][0], "bun") == 0 && !m->locked && m->version[0] == '\0') {
            file->app->bun_lock = node_find_bun_lock(folder);
        } else if (app_has(folder, locks[i][1]) && file->app->language != APP_BUN) {
            app_note(file, 0, "%s is ignored, because %s installs the packages", locks[i][1],
                     m->name);
        }
    }
    return FLY_OK;
}

static const char *install_command(const struct manager *m, bool dev)
{
    static const char *const commands[][2][2] = {
        {{"npm install --omit=dev", "npm install --include=dev"},
         {"npm ci --omit=dev", "npm ci --include=dev"}},
        {{"pnpm install --prod", "pnpm install --prod=false"},
         {"pnpm install --frozen-lockfile --prod", "pnpm install --frozen-lockfile --prod=false"}},
        {{"yarn install --production", "yarn install --production=false"},
         {"yarn install --frozen-lockfile --production",
          "yarn install --frozen-lockfile --production=false"}},
        {{"yarn install", "yarn install"},
         {"yarn install --immutable", "yarn install --immutable"}}};
    const size_t row = m->name[0] == 'n' ? 0 : m->name[0] == 'p' ? 1 : is_berry(m) ? 3 : 2;

    return commands[row][m->locked][dev];
}

static bool has_lifecycle_script(const char *folder, const json_t *package)
{
    static const char *const names[] = {"preinstall", "install", "postinstall", "prepublish",
                                        "preprepare", "prepare", "postprepare", "dependencies"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(names); i++) {
        if (node_script(package, names[i]) != NULL) {
            return true;
        }
    }
    return app_has(folder, "binding.gyp");
}

/* Whether the installation reads any of the app's files other than its manifests. */
static bool reads_own_files(const char *folder, const json_t *package)
{
    static const char *const keys[] = {"dependencies",
                                       "devDependencies",
                                       "optionalDependencies",
                                       "peerDependencies",
                                       "overrides",
                                       "resolutions",
                                       "pnpm"};
    static const char *const signs[] = {"file:", "link:", "portal:", "patch",
                                        ":\".",  ":\"/",  ".tgz",    ".tar"};
    bool own = app_has(folder, ".pnpmfile.cjs") || app_has(folder, ".yarnrc.yml") ||
               app_has(folder, ".yarnrc");

    for (size_t i = 0; i < FLY_ARRAY_COUNT(keys); i++) {
        char *text = json_dumps(json_object_get(package, keys[i]), JSON_COMPACT);
        for (size_t k = 0; text != NULL && k < FLY_ARRAY_COUNT(signs); k++) {
            own = own || strstr(text, signs[k]) != NULL;
        }
        free(text);
    }
    return own;
}

static bool uses_dev_package(const char *command, const json_t *package)
{
    const char *name = NULL;
    const json_t *version = NULL;

    json_object_foreach(json_object_get(package, "devDependencies"), name, version)
    {
        if (strstr(command, name) != NULL ||
            (strcmp(name, "typescript") == 0 && detect_has_word(command, "tsc"))) {
            return true;
        }
    }
    return false;
}

/* As in "start": "tsx server.ts", or in "start": "npm run serve" with such a script. */
static bool starts_with_dev_package(const struct app *app, const json_t *package)
{
    const char *name = NULL;
    const json_t *script = NULL;

    json_object_foreach(json_object_get(package, "scripts"), name, script)
    {
        if (json_is_string(script) && detect_has_word(app->start, "npm pnpm yarn") &&
            detect_has_word(app->start, name) &&
            uses_dev_package(json_string_value(script), package)) {
            return true;
        }
    }
    return uses_dev_package(app->start, package) || uses_dev_package(app->release, package);
}

const char *node_build_script(const struct app *app, const json_t *package)
{
    static const char *const names[] = {"heroku-postbuild", "build", "docs:build"};
    const size_t count = FLY_ARRAY_COUNT(names) - (app->basis == APP_BY_VITEPRESS ? 0 : 1);

    for (size_t i = 0; i < count; i++) {
        if (node_script(package, names[i]) != NULL) {
            return names[i];
        }
    }
    return NULL;
}

/* Yarn would install all packages again, and other commands of the app may need any package. */
static const char *find_cleanup(const struct app *app, const struct manager *m, const char *folder,
                                const json_t *package)
{
    const char *prune = strcmp(m->name, "npm") == 0 ? "npm prune --omit=dev --ignore-scripts"
                        : strcmp(m->name, "pnpm") == 0
                            ? "CI=true pnpm prune --prod --config.ignore-scripts=true"
                            : NULL;

    if (app->kind != APP_PROGRAM || app->command != NULL || app->release[0] != '\0' ||
        json_object_size(app->processes) > 0 || json_object_size(app->cron) > 0 ||
        json_object_get(package, "workspaces") != NULL ||
        detect_contains(folder, "pnpm-workspace.yaml", "packages:")) {
        return NULL;
    }
    return frontend_cleanup(app, folder, package, prune);
}

static void add_build(struct app *app, const struct manager *m, const char *folder,
                      const json_t *package, const char *script)
{
    const char *cleanup = find_cleanup(app, m, folder, package);
    /* With this variable, SvelteKit's default adapter builds a server for Node.js. */
    const bool automatic = node_depends_on(package, "@sveltejs/adapter-auto");
    /* Bun's bundler writes this variable into its output, and assumes development without it. */
    const char *mode = strcmp(m->name, "bun") == 0 ? " NODE_ENV=${NODE_ENV:-production}" : "";
    char commands[APP_TEXT_SIZE];

    (void)snprintf(commands, sizeof commands, "%s%s%s && run %s run %s && rm -rf .next/cache",
                   NODE_ENVIRONMENT, mode, automatic ? " GCP_BUILDPACKS=1" : "", m->name, script);
    if (cleanup != NULL) {
        const size_t size = strlen(commands);
        (void)snprintf(commands + size, sizeof commands - size,
                       " && { [ \"$NPM_CONFIG_PRODUCTION\" = false ] || { echo 'removing the "
                       "packages that only the build needs; NPM_CONFIG_PRODUCTION=false keeps "
                       "them' >&2; %s; }; }",
                       cleanup);
    }
    detect_add_build(app, commands);
}

static void build_with_bun(struct app *app, const char *folder, const json_t *package)
{
    const struct manager bun = {.name = "bun"};
    const char *build = node_build_script(app, package);

    app->npm[0] = app->pip[0] = app->build_npm[0] = '\0';
    if (build != NULL) {
        add_build(app, &bun, folder, package, build);
    }
}

void app_set_generated(struct app *app, const char *folder)
{
    struct fly_error ignored = {0};
    json_t *package = NULL;

    app->generated = true;
    if (app->language == APP_BUN && node_read(folder, &package, &ignored) == FLY_OK) {
        build_with_bun(app, folder, package);
    } else if (app_installs_without_npm(app)) {
        app->npm[0] = app->pip[0] = app->build_npm[0] = '\0';
    }
    json_decref(package);
}

enum fly_status node_find_steps(struct app *app, const char *folder, const json_t *package,
                                struct fly_error *error)
{
    const struct app_file file = {.app = app, .name = "package.json", .error = error};
    const char *build = node_build_script(app, package);
    const bool workspaces =
        json_object_get(package, "workspaces") != NULL || app_has(folder, "pnpm-workspace.yaml");
    const bool dev = build != NULL || workspaces || has_lifecycle_script(folder, package);
    const bool tools = starts_with_dev_package(app, package);
    const bool installs = dev || tools ||
                          json_object_size(json_object_get(package, "dependencies")) > 0 ||
                          json_object_size(json_object_get(package, "optionalDependencies")) > 0;
    char fetch[APP_WORD_SIZE] = "";
    struct manager m;

    if (!installs || (app->kind == APP_SITE && build == NULL) || app->language == APP_HUGO ||
        app->language == APP_JEKYLL) {
        return FLY_OK;
    }
    if (!workspaces && detect_contains(folder, "package.json", "\"workspace:")) {
        return app_file_refuse(&file, 0,
                               "the app depends on other packages of its workspace: deploy the "
                               "workspace's root directory, with a Procfile that starts the app");
    }
    if (find_manager(&m, &file, folder, package) != FLY_OK) {
        return FLY_INVALID_ARGUMENT;
    }
    if (strcmp(m.name, "bun") == 0 && app->language == APP_BUN) {
        build_with_bun(app, folder, package);
        return FLY_OK;
    }
    if (strcmp(m.name, "bun") == 0) { /* for the assets of an app in another language */
        m = (struct manager){.name = "npm"};
        app_note(&file, 0, "packageManager is ignored: npm installs the packages");
    }
    if (m.version[0] != '\0') {
        (void)snprintf(fetch, sizeof fetch,
                       " && run npm install --global --prefix " APP_TOOLS " %s@%s && hash -r",
                       is_berry(&m) ? "@yarnpkg/cli-dist" : m.name, m.version);
    }
    (void)snprintf(app->npm, sizeof app->npm, "%sneed npm npm && %s%s && run %s%s", STEP_BEGIN,
                   NODE_ENVIRONMENT, fetch, install_command(&m, dev || tools), STEP_END);
    app->installs_own = app->installs_own || dev || reads_own_files(folder, package);
    if (build != NULL) {
        add_build(app, &m, folder, package, build);
    }
    return FLY_OK;
}
