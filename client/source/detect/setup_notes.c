#include "client/source/detect/setup_notes.h"

#include <dirent.h>
#include <fnmatch.h>
#include <regex.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/source/detect/detect.h"
#include "client/source/detect/sources.h"
#include "proto/base/check.h"

#define SETTINGS "@(config|configuration|conf|settings)*.@(php|js|json|py|y?(a)ml|toml|ini)"
#define LOGINS "@(db|database).@(php|json|y?(a)ml|ini)"
#define RULE_SAMPLES                                                                               \
    "?([._]|@(sample|example|dist).)ht?(.)access?([._-]@(txt|dist|sample|example|changeme|"        \
    "default))"
#define NOT_THE_APP "@(.*|doc?(s)|example?(s)|test?(s)|e2e|tools|docker|vendor|node_modules)"
#define INSTRUCTIONS "@(@(readme|install)?(.md|.markdown|.txt|.rst)|*@(nginx|apache|vhost)*.conf*)"
#define APACHE_RULES "RewriteRule |FallbackResource |Require all denied|eny from all"
#define NGINX_RULES "try_files |deny all;"
#define VARIABLE_SAMPLES "@(?(.)env[._-]@(example|sample|dist|template)|?(.)@(example|sample).env)"
#define KEY_VARIABLES                                                                              \
    "@(?(@(APP|AUTH|NEXTAUTH|?(*_)@(COOKIE|JWT|SESSION))_)SECRET?(_KEY)|ENCRYPTION_KEY)"
#define ADDRESS_VARIABLES                                                                          \
    "@(SERVER?(_)NAME|?(@(APP|BASE|DEFAULT|NEXTAUTH|PUBLIC|ROOT|SITE)_)@(DOMAIN|ORIGIN|URL))"

struct search {
    struct app *app;
    const char *folder;
    bool lacks_rules;   /* Apache finds no .htaccess, and no note has said so yet */
    bool has_installer; /* it may write the settings, and refuse to run beside a copy */
};

typedef void file_visit(struct search *s, const char *path, const char *name);

static bool matches(const char *pattern, const char *name)
{
    return fnmatch(pattern, name, FNM_EXTMATCH | FNM_CASEFOLD) == 0;
}

static void visit_files(struct search *s, const char *directory, file_visit *visit)
{
    struct dirent **entries = NULL;
    char path[PATH_MAX];

    (void)snprintf(path, sizeof path, "%s/%s", s->folder, directory);
    const int count = scandir(path, &entries, NULL, alphasort);
    for (int i = 0; i < count; i++) {
        (void)snprintf(path, sizeof path, "%s%s%s", directory, directory[0] != '\0' ? "/" : "",
                       entries[i]->d_name);
        if (app_has(s->folder, path)) {
            visit(s, path, entries[i]->d_name);
        }
        free(entries[i]);
    }
    free((void *)entries);
}

/* "config.sample.php" and "config.php.dist" are samples of "config.php". */
static void note_settings_sample(struct search *s, const char *path, const char *name)
{
    static const char *const marks[] = {"example", "sample", "dist", "template", "changeme"};
    const size_t directory = strlen(path) - strlen(name);
    char real[PATH_MAX];

    for (size_t i = 0; i < FLY_ARRAY_COUNT(marks); i++) {
        const char *mark = strstr(name + 1, marks[i]);
        if (mark == NULL || strchr("._-", mark[-1]) == NULL ||
            strcspn(mark, ".") != strlen(marks[i])) {
            continue;
        }
        (void)snprintf(real, sizeof real, "%.*s%s", (int)directory + (int)(mark - 1 - name), path,
                       mark + strlen(marks[i]));
        if (matches("@(" SETTINGS "|" LOGINS ")", real + directory) && !app_has(s->folder, real)) {
            app_note(&(struct app_file){.app = s->app, .name = path}, 0,
                     "if the app needs %.80s%s, copy this sample to that name, and enter your own "
                     "passwords and addresses; git may need `git add -f` for the copy",
                     real,
                     s->has_installer             ? " and its installer does not write it"
                     : app_has_dockerfile(s->app) ? " and its image does not create it"
                                                  : "");
        }
    }
}

/* Some apps sign their sessions with an empty or well-known key unless they get one, and some
 * build their links from a variable. */
static void note_variable(const struct app_file *file, char *declaration)
{
    const bool is_local = matches("*[= ]?([\"'])?(http?(s)://)localhost*", declaration);

    declaration[strcspn(declaration, "= ")] = '\0';
    if (matches(KEY_VARIABLES, declaration)) {
        app_note(file, 0,
                 "without %s, the app may use a key that anyone can guess: if you have not set it, "
                 "add it to the app's secrets before the first use, as this file describes",
                 declaration);
    } else if (is_local && matches(ADDRESS_VARIABLES, declaration)) {
        app_note(file, 0,
                 "%s names localhost, where visitors do not find the app: if you have not set it, "
                 "give it the app's address in the same form, under [env] in flylight.toml",
                 declaration);
    }
}

static void note_default_variables(struct search *s, const char *path, const char *name)
{
    const bool is_dockerfile = strcmp(path, s->app->build) == 0;
    const char *prefix = is_dockerfile ? "ENV " : "";
    struct fly_error ignored = {0};
    char *rest = NULL;

    if (!is_dockerfile && !matches(VARIABLE_SAMPLES, name)) {
        return;
    }
    char *text = malloc(APP_FILE_MAX);
    FLY_CHECK(text != NULL);
    char *line =
        app_read(s->folder, path, text, &ignored) == FLY_OK ? strtok_r(text, "\r\n", &rest) : NULL;
    for (; line != NULL; line = strtok_r(NULL, "\r\n", &rest)) {
        if (strncmp(line, prefix, strlen(prefix)) == 0 && strlen(line) < APP_WORD_SIZE) {
            note_variable(&(struct app_file){.app = s->app, .name = path}, line + strlen(prefix));
        }
    }
    free(text);
}

static void note_rule_sample(struct search *s, const char *path, const char *name)
{
    if (s->lacks_rules && matches(RULE_SAMPLES, name)) {
        app_note(&(struct app_file){.app = s->app, .name = "warning"}, 0,
                 "Apache does not read %.100s: to apply its rules, rename it to .htaccess", path);
        s->lacks_rules = false;
    }
}

static void note_instructions(struct search *s, const char *path, const char *name)
{
    const struct app_file warning = {.app = s->app, .name = "warning"};
    struct fly_error ignored = {0};

    if (!s->lacks_rules || !matches(INSTRUCTIONS, name)) {
        return;
    }
    char *text = malloc(APP_FILE_MAX);
    FLY_CHECK(text != NULL);
    if (app_read(s->folder, path, text, &ignored) == FLY_OK &&
        sources_contain(text, APACHE_RULES "|" NGINX_RULES)) {
        app_note(&warning, 0,
                 "%.60s has web server rules that do not apply, so links may fail and private "
                 "files may be public: %s",
                 path,
                 sources_contain(text, APACHE_RULES)
                     ? "copy each directory's Apache rules into a .htaccess there, without "
                       "<Directory> and AllowOverride"
                     : "write them for Apache, in .htaccess");
        s->lacks_rules = false;
    }
    free(text);
}

struct hash_search {
    struct app *app;
    char root[PATH_MAX];
    regex_t pattern;
};

static void note_hash(void *user, const char *path, const char *text)
{
    const struct hash_search *s = user;
    char marker[APP_WORD_SIZE];

    (void)snprintf(marker, sizeof marker, "%s.public", path);
    if (text != NULL && !app_has(s->root, marker) && regexec(&s->pattern, text, 0, NULL, 0) == 0) {
        app_note(
            &(struct app_file){.app = s->app, .name = path}, 0,
            "Apache answers 403 for this file, which has a password hash: " PASSWORD_HASH_ADVICE);
    }
}

static void note_hashes(struct app *app, const char *folder)
{
    struct hash_search s = {.app = app};

    (void)snprintf(s.root, sizeof s.root, "%s/%s", folder, app->document_root);
    FLY_CHECK(regcomp(&s.pattern, PASSWORD_HASH_PATTERN, REG_EXTENDED | REG_ICASE | REG_NOSUB) ==
              0);
    sources_walk(s.root, ".csv .dat .json .txt .xml", note_hash, &s);
    regfree(&s.pattern);
}

/* Without a rule, Apache answers 404 for the paths that such a script serves. */
static void note_nested_router(void *user, const char *path, const char *text)
{
    const struct search *s = user;
    char rules[APP_WORD_SIZE];

    if (text == NULL || !matches("*/index.php", path) ||
        !sources_contain(text, "AppFactory::create(|Slim\\App(|Flight::start(")) {
        return;
    }
    (void)snprintf(rules, sizeof rules, "%.*s.htaccess", (int)(strlen(path) - strlen("index.php")),
                   path);
    if (!app_has(s->folder, rules)) {
        app_note(&(struct app_file){.app = s->app, .name = "warning"}, 0,
                 "no rule sends requests to the router in %.60s: add %.60s with the line "
                 "`FallbackResource /%s`",
                 path, rules, path);
    }
}

static void note_rules(struct search *s)
{
    const struct app *app = s->app;
    const char *root = app->kind == APP_SITE ? app->site : app->document_root;
    char rules[2 * APP_WORD_SIZE];

    (void)snprintf(rules, sizeof rules, "%s%s.htaccess", root, root[0] != '\0' ? "/" : "");
    if (app_runs(app, "apache2-foreground")) {
        note_hashes(s->app, s->folder);
        s->lacks_rules = !app_has(s->folder, rules);
        visit_files(s, root, note_rule_sample);
        if (s->lacks_rules && root[0] == '\0') {
            sources_walk(s->folder, ".php", note_nested_router, s);
        }
        if (root[0] == '\0' || app->states_root) { /* public/ has a front controller already */
            visit_files(s, "", note_instructions);
        }
    } else if ((app->kind == APP_SITE || app->language == APP_PHP) && app_has(s->folder, rules)) {
        app_note(&(struct app_file){.app = s->app, .name = "warning"}, 0,
                 "%.100s is ignored, so it protects no file: only Apache reads it%s", rules,
                 app->kind == APP_SITE ? "" : ", which serves a PHP app without a start command");
    }
}

/* As in "./wiki --config=config.yaml". */
static void note_missing_settings(const struct search *s)
{
    static const char separators[] = " \t=\"';&";
    char word[APP_WORD_SIZE];

    for (const char *at = s->app->start; *at != '\0'; at += strspn(at, separators)) {
        const size_t size = strcspn(at, separators);
        (void)snprintf(word, sizeof word, "%.*s", (int)size, at);
        if (matches("?(./)" SETTINGS, word) && !app_has(s->folder, word)) {
            app_note(&(struct app_file){.app = s->app, .name = word}, 0,
                     "the start command names this file, but the source lacks it: unless the app "
                     "creates the file, write it as the app's instructions say");
        }
        at += size;
    }
}

static void find_mysql(void *user, const char *path, const char *text)
{
    char *first_path = user;

    if (first_path[0] == '\0' && text != NULL && sources_contain(text, "mysqli|mysql:|pdo_mysql")) {
        (void)snprintf(first_path, APP_WORD_SIZE, "%s", path);
    }
}

/* Such an app tries no connection before its setup, so its log shows nothing. */
static void note_database(const struct search *s)
{
    char path[APP_WORD_SIZE] = "";

    sources_walk(s->folder, ".php .inc", find_mysql, path);
    if (path[0] != '\0') {
        app_note(
            &(struct app_file){.app = s->app, .name = path}, 0,
            "if the app needs MySQL, add MariaDB on the app's page in the dashboard, "
            "or with `flyrpc add mariadb --to APP`; `printenv DATABASE_URL` in the app's terminal, "
            "or after `flyrpc exec APP --`, then shows the user, password, host and database");
    }
}

static void note_scheduler(const struct search *s)
{
    static const char *const files[] = {"app/Console/Kernel.php", "routes/console.php"};

    for (size_t i = 0; json_object_size(s->app->cron) == 0 && i < FLY_ARRAY_COUNT(files); i++) {
        if (detect_contains(s->folder, files[i], "  $schedule->") ||
            detect_contains(s->folder, files[i], "\nSchedule::")) {
            app_note(&(struct app_file){.app = s->app, .name = files[i]}, 0,
                     "no process runs the app's scheduled tasks: add a Procfile with the line `%s`",
                     "web: while sleep $((60 - $(date +%s) % 60)); do php artisan schedule:run & "
                     "done & exec apache2-foreground");
        }
    }
}

/* `directory` is "" or ends with a slash, and is below the document root. */
static void note_installer(struct search *s, const char *directory)
{
    static const char *const pages[] = {
        "install.php",     "setup.php",           "install/index.php",      "install/install.php",
        "setup/index.php", "installer/index.php", "installation/index.php", "installation.php"};
    const char *root = s->app->document_root;
    char path[3 * APP_WORD_SIZE];

    for (size_t i = 0; !s->has_installer && i < FLY_ARRAY_COUNT(pages); i++) {
        (void)snprintf(path, sizeof path, "%s%s%s%s", root, root[0] != '\0' ? "/" : "", directory,
                       pages[i]);
        s->has_installer = app_has(s->folder, path);
        if (s->has_installer) {
            app_note(&(struct app_file){.app = s->app, .name = path}, 0,
                     "open /%s%s as soon as the app is live, because any visitor can run an "
                     "installer; if the app answers with errors until then, use --health tcp",
                     directory, pages[i]);
        }
    }
}

/* A setup.php in a directory of libraries or themes is no page, unlike one beside an index.php. */
static void note_nested_installer(struct search *s, const char *path, const char *name)
{
    char index[PATH_MAX + sizeof "/index.php"];
    char directory[NAME_MAX + 2];

    (void)snprintf(index, sizeof index, "%s/index.php", path);
    (void)snprintf(directory, sizeof directory, "%s/", name);
    if (!matches(NOT_THE_APP, name) &&
        (matches("@(core|?(wp-)admin)", name) || app_has(s->folder, index))) {
        note_installer(s, directory);
    }
}

static void note_nested_samples(struct search *s, const char *path, const char *name)
{
    char settings[NAME_MAX + sizeof "/config"];

    if (matches("@(sample|example)[_-]conf?(ig)", name) &&
        !app_has(s->folder, strcasestr(name, "conf"))) {
        app_note(&(struct app_file){.app = s->app, .name = name}, 0,
                 "if the app needs %s, copy this sample to that name, and enter your own passwords "
                 "and addresses; git may need `git add -f` for the copy",
                 strcasestr(name, "conf"));
    } else if (!matches(NOT_THE_APP, name)) {
        (void)snprintf(settings, sizeof settings, "%s/config", name);
        visit_files(s, path, note_settings_sample);
        visit_files(s, settings, note_settings_sample);
    }
}

void setup_notes_add(struct app *app, const char *folder)
{
    struct search s = {.app = app, .folder = folder};

    if (app->kind != APP_IMAGE && app->kind != APP_SITE) {
        visit_files(&s, "", note_default_variables);
    }
    if (app->language == APP_PHP || (app->kind == APP_BUILD && app_has(folder, "index.php"))) {
        note_installer(&s, "");
        visit_files(&s, app->document_root, note_nested_installer);
        note_database(&s);
    }
    if (app->kind == APP_IMAGE) {
        return;
    }
    visit_files(&s, "", note_settings_sample);
    visit_files(&s, "", note_nested_samples);
    if (app_has_dockerfile(app)) {
        return;
    }
    const char *nested = detect_find_nested_dockerfile(folder);
    if (nested != NULL) {
        app_note(
            &(struct app_file){.app = app, .name = nested}, 0,
            "this file is ignored, so the app may lack a part such as its server: to build it, add "
            "`build.dockerfile = \"%s\"` at the top of flylight.toml",
            nested);
    }
    if (strcmp(app->start, "apache2-foreground") == 0 && json_object_size(app->processes) == 0) {
        note_scheduler(&s);
    }
    note_rules(&s);
    note_missing_settings(&s);
}
