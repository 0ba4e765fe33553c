/* frontend_find - decides whether a web framework's build is a static site or a server. */
#include <stdio.h>
#include <string.h>

#include "client/source/detect/detect.h"
#include "proto/base/check.h"

static void take_site(struct app *app, const char *framework)
{
    app->kind = APP_SITE;
    app_set_basis(app, APP_BY_PACKAGE, "package.json: %s", framework);
}

static bool config_contains(const char *folder, const char *stem, const char *text)
{
    static const char *const endings[] = {"js", "mjs", "ts", "mts", "cjs"};
    char name[APP_WORD_SIZE];

    for (size_t i = 0; i < FLY_ARRAY_COUNT(endings); i++) {
        (void)snprintf(name, sizeof name, "%s.config.%s", stem, endings[i]);
        if (detect_contains(folder, name, text)) {
            return true;
        }
    }
    return false;
}

/* Refuses an adapter that builds for another platform. */
static enum fly_status check_adapter(const json_t *package, const char *prefix,
                                     struct fly_error *error)
{
    static const char *const platforms[] = {"vercel", "netlify", "cloudflare", "deno"};
    char name[APP_WORD_SIZE];

    for (size_t i = 0; i < FLY_ARRAY_COUNT(platforms); i++) {
        (void)snprintf(name, sizeof name, "%s%s", prefix, platforms[i]);
        if (node_depends_on(package, name)) {
            return fly_error_set(error, FLY_NOT_FOUND,
                                 "package.json: %.60s builds for another platform: use %snode",
                                 name, prefix);
        }
    }
    return FLY_OK;
}

static bool uses_svelte_adapter(const char *folder, const json_t *package, const char *adapter)
{
    return node_depends_on(package, adapter) &&
           (config_contains(folder, "svelte", adapter) || config_contains(folder, "vite", adapter));
}

static enum fly_status find_sveltekit(struct app *app, const char *folder, const json_t *package,
                                      struct fly_error *error)
{
    if (uses_svelte_adapter(folder, package, "@sveltejs/adapter-static")) {
        take_site(app, "SvelteKit");
        app->basis = APP_BY_SVELTEKIT;
        app->single_page = config_contains(folder, "svelte", "index.html") ||
                           config_contains(folder, "vite", "index.html");
        return FLY_OK;
    }
    if (!uses_svelte_adapter(folder, package, "@sveltejs/adapter-node") &&
        !uses_svelte_adapter(folder, package, "@sveltejs/adapter-auto")) {
        return fly_error_set(error, FLY_NOT_FOUND,
                             "SvelteKit needs @sveltejs/adapter-node, adapter-static or "
                             "adapter-auto in its configuration and in package.json");
    }
    /* Without the header, SvelteKit assumes HTTPS and rejects forms that are sent over HTTP. */
    app_start(app, APP_BY_SVELTEKIT, "package.json: SvelteKit",
              "PROTOCOL_HEADER=${PROTOCOL_HEADER-x-forwarded-proto} node build");
    return FLY_OK;
}

enum fly_status frontend_find(struct app *app, const char *folder, const json_t *package,
                              struct fly_error *error)
{
    const bool next = node_depends_on(package, "next");

    if (node_script(package, "build") == NULL) {
        return FLY_OK;
    }
    /* `next start` refuses an exported site */
    if (next && (app->kind == APP_UNKNOWN || strcmp(app->start, "next start") == 0) &&
        (config_contains(folder, "next", "output: 'export'") ||
         config_contains(folder, "next", "output: \"export\""))) {
        app->start[0] = '\0';
        take_site(app, "Next.js");
    }
    if (app->kind != APP_UNKNOWN) {
        return FLY_OK;
    }
    if (next) {
        app_start(app, APP_BY_PACKAGE, "package.json: Next.js", "next start");
    } else if (node_depends_on(package, "nuxt")) {
        app_start(app, APP_BY_PACKAGE, "package.json: Nuxt", "node .output/server/index.mjs");
    } else if (node_depends_on(package, "@sveltejs/kit")) {
        return find_sveltekit(app, folder, package, error);
    } else if (node_depends_on(package, "@astrojs/node")) {
        app_start(app, APP_BY_PACKAGE, "package.json: Astro",
                  "HOST=0.0.0.0 node dist/server/entry.mjs");
    } else if (node_depends_on(package, "astro")) {
        if (check_adapter(package, "@astrojs/", error) != FLY_OK) {
            return FLY_NOT_FOUND;
        }
        take_site(app, "Astro");
    }
    return FLY_OK;
}

/* Next.js loads its configuration when it starts, and the packages of its Pages Router too. */
static bool next_loads_dev_packages(const char *folder, const json_t *package)
{
    static const char *const own[] = {"next", "react", "react-dom"};
    const char *name = NULL;
    const json_t *version = NULL;
    bool loads = app_has(folder, "next.config.ts") || app_has(folder, "next.config.mts") ||
                 app_has(folder, "pages") || app_has(folder, "src/pages") ||
                 config_contains(folder, "next", "'./") || config_contains(folder, "next", "\"./");

    for (size_t i = 0; i < FLY_ARRAY_COUNT(own); i++) {
        loads = loads || json_object_get(json_object_get(package, "dependencies"), own[i]) == NULL;
    }
    json_object_foreach(json_object_get(package, "devDependencies"), name, version)
    {
        loads = loads || config_contains(folder, "next", name);
    }
    return loads;
}

const char *frontend_cleanup(const struct app *app, const char *folder, const json_t *package,
                             const char *prune)
{
    if (node_depends_on(package, "nuxt") &&
        strcmp(app->start, "node .output/server/index.mjs") == 0) {
        return "rm -rf node_modules"; /* .output has its own copies */
    }
    /* SvelteKit bundles the development packages. */
    if (app->basis == APP_BY_SVELTEKIT || (node_depends_on(package, "@sveltejs/adapter-node") &&
                                           (strcmp(app->start, "node build") == 0 ||
                                            strcmp(app->start, "node build/index.js") == 0))) {
        return prune;
    }
    return strcmp(app->start, "next start") == 0 && !next_loads_dev_packages(folder, package)
               ? prune
               : NULL;
}

void frontend_find_bundler(struct app *app, const json_t *package)
{
    static const char *const bundlers[] = {"vite",   "react-scripts", "@vue/cli-service",
                                           "parcel", "@angular/cli",  "webpack-dev-server"};
    static const char *const generators[] = {"@11ty/eleventy", "@docusaurus/core", "gatsby", "hexo",
                                             "vitepress"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(generators) && app->kind == APP_UNKNOWN; i++) {
        if (node_depends_on(package, generators[i]) && node_script(package, "build") != NULL) {
            take_site(app, generators[i]);
        }
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(bundlers) && app->kind == APP_UNKNOWN; i++) {
        if (node_depends_on(package, bundlers[i]) && node_script(package, "build") != NULL) {
            take_site(app, bundlers[i]);
            app->single_page = true;
        }
    }
}
