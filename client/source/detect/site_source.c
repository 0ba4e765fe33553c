/* site_source - recognizes directories that look like a static site but must not be served. */
#include <fts.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/source/detect/detect.h"
#include "proto/base/check.h"

static const struct generator {
    const char *name;
    const char *file;
    const char *also; /* a second file or directory that must exist; NULL: none */
    const char *command;
    const char *output;
} generators[] = {
    {"Hexo", "_config.yml", "scaffolds", "hexo generate", "public"},
    {"Jekyll", "_config.yml", "_layouts", "jekyll build", "_site"},
    {"Jekyll", "_config.yml", "_posts", "jekyll build", "_site"},
    {"Jekyll", "_config.yml", "_includes", "jekyll build", "_site"},
    {"Jekyll", "_config.yml", "_drafts", "jekyll build", "_site"},
    {"Jekyll", "_config.yml", "index.md", "jekyll build", "_site"},
    {"Jekyll", "_config.yml", "index.markdown", "jekyll build", "_site"},
    {"Hugo", "hugo.toml", NULL, "hugo", "public"},
    {"Hugo", "hugo.yaml", NULL, "hugo", "public"},
    {"Hugo", "hugo.yml", NULL, "hugo", "public"},
    {"Hugo", "hugo.json", NULL, "hugo", "public"},
    {"Hugo", "config/_default", "content", "hugo", "public"},
    {"Hugo", "config.yaml", "archetypes", "hugo", "public"},
    {"Hugo", "config.toml", "archetypes", "hugo", "public"},
    {"Hugo", "config.toml", "layouts", "hugo", "public"},
    {"Zola", "config.toml", "templates/index.html", "zola build", "public"},
    {"MkDocs", "mkdocs.yml", NULL, "mkdocs build", "site"},
    {"Sphinx", "conf.py", "index.rst", "sphinx-build . _build", "_build"},
    {"Pelican", "pelicanconf.py", NULL, "pelican", "output"},
    {"mdBook", "book.toml", NULL, "mdbook build", "book"},
    {"Quarto", "_quarto.yml", NULL, "quarto render", "_site"},
    {"Eleventy", ".eleventy.js", NULL, "eleventy", "_site"},
    {"Eleventy", "eleventy.config.js", NULL, "eleventy", "_site"},
    {"VitePress", ".vitepress", NULL, "vitepress build", ".vitepress/dist"},
    {"VitePress", "docs/.vitepress", NULL, "vitepress build docs", "docs/.vitepress/dist"},
    {"Vite", "vite.config.js", "index.html", "vite build", "dist"},
    {"Vite", "vite.config.ts", "index.html", "vite build", "dist"},
};

static bool has_front_matter(const char *folder)
{
    char *text = malloc(APP_FILE_MAX);
    struct fly_error ignored = {0};

    FLY_CHECK(text != NULL);
    const bool found = app_read(folder, "index.html", text, &ignored) == FLY_OK &&
                       (strncmp(text, "---\n", 4) == 0 || strncmp(text, "---\r\n", 5) == 0);
    free(text);
    return found;
}

static const struct generator *find_generator(const char *folder)
{
    static const struct generator jekyll = {"Jekyll", "index.html", NULL, "jekyll build", "_site"};
    const struct generator *found = NULL;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(generators) && found == NULL; i++) {
        const struct generator *g = &generators[i];
        if (app_has(folder, g->file) && (g->also == NULL || app_has(folder, g->also))) {
            found = g;
        }
    }
    return found == NULL && has_front_matter(folder) ? &jekyll : found;
}

bool site_source_take_generator(struct app *app, const char *folder)
{
    const struct generator *found = find_generator(folder);
    const bool hugo = found != NULL && strcmp(found->name, "Hugo") == 0;

    if (!hugo && (found == NULL || strcmp(found->name, "Jekyll") != 0)) {
        return false;
    }
    app->kind = APP_SITE;
    app->language = hugo ? APP_HUGO : APP_JEKYLL;
    app->image_need = APP_IMAGE_REQUIRED;
    app->site[0] = app->pip[0] = app->build_npm[0] = '\0';
    app->collect_at = 0;
    app_set_basis(app, APP_BY_OTHER, "%s: %s", found->file, found->name);
    return true;
}

enum fly_status site_source_refuse_generator(struct app *app, const char *folder,
                                             struct fly_error *error)
{
    const struct generator *found = find_generator(folder);

    if (found == NULL) {
        return FLY_OK;
    }
    app->dockerfile = NULL;
    return fly_error_set(error, FLY_NOT_FOUND,
                         "%s: this is the source of a %s site: run `%s`, and deploy its output "
                         "directory %s",
                         found->file, found->name, found->command, found->output);
}

static bool is_compose_file(const char *name)
{
    const char *ending = strrchr(name, '.');

    return (strncmp(name, "compose.", strlen("compose.")) == 0 ||
            strncmp(name, "docker-compose.", strlen("docker-compose.")) == 0) &&
           (strcmp(ending, ".yaml") == 0 || strcmp(ending, ".yml") == 0);
}

enum fly_status site_source_refuse_compose(const char *folder, struct fly_error *error)
{
    char *const paths[] = {(char *)(uintptr_t)folder, NULL};
    FTS *walk = fts_open(paths, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL);
    enum fly_status status = FLY_OK;

    for (FTSENT *entry; walk != NULL && status == FLY_OK && (entry = fts_read(walk)) != NULL;) {
        if (entry->fts_level > 0 &&
            (entry->fts_name[0] == '.' || strcmp(entry->fts_name, "node_modules") == 0)) {
            (void)fts_set(walk, entry, FTS_SKIP);
        } else if (entry->fts_level > 0 && is_compose_file(entry->fts_name)) {
            const char *path = entry->fts_path + strlen(folder);
            status = fly_error_set(error, FLY_NOT_FOUND,
                                   "a static site would publish %.80s and its passwords: move the "
                                   "site's files to public/, or add an empty Staticfile to "
                                   "publish all files",
                                   path + (path[0] == '/'));
        }
    }
    if (walk != NULL) {
        (void)fts_close(walk);
    }
    return status;
}
