/* recipe_php - PHP with Apache, Composer, and the extensions that the app's packages require. */
#include <string.h>

#include "client/source/detect/detect.h"
#include "client/source/detect/sources.h"
#include "client/source/runtime/php_adapt.h"
#include "client/source/runtime/php_rules.h"
#include "client/source/runtime/recipe_parts.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/start_script.h"

/* Those that the official image can compile but does not include. */
static const struct {
    const char *name;
    const char *packages;
    const char *uses; /* source code with one of these parts needs it; NULL: it must be declared */
} extensions[] = {
    {"bcmath", "", "bcadd(|bcmul(|bcdiv(|bccomp("},
    {"bz2", " libbz2-dev", NULL},
    {"calendar", "", "cal_days_in_month("},
    {"exif", "", "exif_read_data(|exif_imagetype("},
    {"ftp", "", "ftp_connect("},
    {"gd", " libfreetype-dev libjpeg-dev libpng-dev libwebp-dev", "imagecreate|gd_info"},
    {"gettext", "", "bindtextdomain("},
    {"gmp", " libgmp-dev", "gmp_init("},
    {"intl", " libicu-dev", "NumberFormatter|IntlDateFormatter"},
    {"ldap", " libldap2-dev", NULL},
    {"pcntl", "", NULL},
    {"soap", " libxml2-dev", "SoapClient("},
    {"sockets", "", NULL},
    {"xsl", " libxslt1-dev", "XSLTProcessor("},
    {"zip", " libzip-dev", "ZipArchive|zip_open("}};

#define UPLOAD_BYTES 104857600
#define QUOTE(text) #text
#define DECIMAL(number) QUOTE(number)
#define SEEDS "/usr/local/share/volumes"
#define ENTRYPOINT "/usr/local/bin/fill-volumes"
#define APT_INSTALL "apt-get update && apt-get install -y --no-install-recommends"
#define APT_FROM_ARCHIVE                                                                           \
    ". /etc/os-release && echo \"deb http://archive.debian.org/debian $VERSION_CODENAME main\" "   \
    ">/etc/apt/sources.list && "

static bool is_retired(const struct recipe *r)
{
    return version_matches("<8.1", VERSION_COMPOSER, r->tags[APP_PHP]) == VERSION_YES;
}

/* The image of a retired PHP has a release of Debian whose packages have left the usual mirrors. */
static const char *apt_install(const struct recipe *r)
{
    return is_retired(r) ? APT_FROM_ARCHIVE APT_INSTALL : APT_INSTALL;
}

static json_t *load(const struct recipe *r, const char *name)
{
    char path[APP_TEXT_SIZE];

    (void)snprintf(path, sizeof path, "%s/%s", r->folder, name);
    return app_has(r->folder, name) ? json_load_file(path, 0, NULL) : NULL;
}

/* The keys are all names that the app or a locked package requires. The caller frees it. */
static json_t *list_required(const struct recipe *r)
{
    json_t *manifest = load(r, "composer.json");
    json_t *lock = load(r, "composer.lock");
    const json_t *packages = json_object_get(lock, "packages");
    json_t *all = json_object();

    (void)json_object_update(all, json_object_get(manifest, "require"));
    for (size_t i = 0; i < json_array_size(packages); i++) {
        (void)json_object_update(all, json_object_get(json_array_get(packages, i), "require"));
    }
    json_decref(manifest);
    json_decref(lock);
    return all;
}

/* Many apps do not declare the extensions that usual web hosts have. */
static void find_uses(void *user, const char *path, const char *text)
{
    bool *used = user;
    /* An installer may test the names of a list in a loop. */
    const bool tests_list = text != NULL && strstr(text, "extension_loaded($") != NULL;
    const char *test = tests_list ? "" : "extension_loaded(";
    char tests[APP_WORD_SIZE];

    (void)path;
    for (size_t i = 0; text != NULL && i < FLY_ARRAY_COUNT(extensions); i++) {
        (void)snprintf(tests, sizeof tests, "%s'%s'|%s\"%s\"", test, extensions[i].name, test,
                       extensions[i].name);
        used[i] |= extensions[i].uses != NULL &&
                   (sources_contain(text, extensions[i].uses) || sources_contain(text, tests));
    }
}

static void find_redis(void *user, const char *path, const char *text)
{
    bool *is_used = user;

    (void)path;
    *is_used |= text != NULL && sources_contain(text, "new Redis(|new \\Redis(|new Redis;");
}

/* pecl takes the newest release, and fails once that no longer supports the image's PHP. */
static void put_redis(const struct recipe *r, FILE *out, bool is_required)
{
    char command[APP_WORD_SIZE];

    sources_walk(r->folder, ".php .inc .module", find_redis, &is_required);
    (void)snprintf(command, sizeof command,
                   "pecl install redis%s </dev/null && docker-php-ext-enable redis%s",
                   is_retired(r) ? "-6.1.0" : "",
                   is_required ? ""
                               : " || echo 'warning: the image lacks the extension redis; "
                                 "ext-redis in composer.json requires it' >&2");
    recipe_run(out, command);
}

static void put_extensions(const struct recipe *r, FILE *out)
{
    json_t *required = list_required(r);
    char names[APP_WORD_SIZE] = "";
    char packages[APP_WORD_SIZE] = " libpq-dev";
    bool used[FLY_ARRAY_COUNT(extensions)] = {false};
    char key[32];

    sources_walk(r->folder, ".php .inc .module", find_uses, used);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(extensions); i++) {
        (void)snprintf(key, sizeof key, "ext-%s", extensions[i].name);
        const bool is_included = strcmp(extensions[i].name, "ftp") == 0 && is_retired(r);
        if (!is_included && (used[i] || json_object_get(required, key) != NULL)) {
            (void)fly_append_string(names, sizeof names, " ");
            (void)fly_append_string(names, sizeof names, extensions[i].name);
            (void)fly_append_string(packages, sizeof packages, extensions[i].packages);
        }
    }
    if (packages[0] != '\0') {
        (void)fprintf(out, "RUN %s%s\n", apt_install(r), packages);
    }
    if (detect_has_word(names, "gd")) {
        recipe_run(out, "docker-php-ext-configure gd --with-freetype --with-jpeg --with-webp");
    }
    /* Frameworks do not declare the drivers for the databases of `flyrpc add`. */
    (void)fprintf(out, "RUN docker-php-ext-install pgsql pdo_pgsql mysqli pdo_mysql%s\n", names);
    put_redis(r, out, r->has_redis || json_object_get(required, "ext-redis") != NULL);
    if (json_object_get(required, "ext-zend-opcache") != NULL) { /* newer images include it */
        recipe_run(out, "php -m | grep OPcache || docker-php-ext-install opcache");
    }
    json_decref(required);
}

static void put_lines(FILE *out, const char *const *lines, size_t count, const char *path)
{
    (void)fputs("RUN printf '%s\\n' \\\n", out);
    for (size_t i = 0; i < count; i++) {
        if (lines[i] != NULL) {
            (void)fprintf(out, "    '%s' \\\n", lines[i]);
        }
    }
    (void)fprintf(out, "    >%s\n", path);
}

/* A stated root such as src may hold the whole app, unlike the usual ones for public files. */
static bool serves_own_files(const struct app *app)
{
    const char *slash = strrchr(app->document_root, '/');
    const char *name = slash != NULL ? slash + 1 : app->document_root;

    return app->document_root[0] == '\0' ||
           (app->states_root &&
            !detect_has_word(name, "public public_html web webroot www htdocs"));
}

/* Apps without a database keep their accounts in files, and not all of them protect those. No name
 * tells such a file from one that browsers need, so Apache looks for a password hash in it. */
#define IS_SMALL_FILE                                                                              \
    "-s %{REQUEST_FILENAME} && filesize(%{REQUEST_FILENAME}) -le " DECIMAL(SEARCHED_BYTES)
static const char if_has_password_hash[] =
    "<If \"%{REQUEST_FILENAME} =~ /[.](" SEARCHED_ENDINGS ")$/i && " IS_SMALL_FILE
    " && ! -f \\\"%{REQUEST_FILENAME}.public\\\""
    " && file(%{REQUEST_FILENAME}) =~ /" PASSWORD_HASH_PATTERN "/i\">";

/* Where the app's own directory is the document root, Apache must not serve data or settings. */
static void put_site(const struct recipe *r, FILE *out)
{
    const char *root = r->app->document_root;
    const bool exposed = serves_own_files(r->app);
    const bool denies = php_rules_have(r->app, APP_DENY_HASHES);
    char document_root[2 * APP_WORD_SIZE];
    char directory[2 * APP_WORD_SIZE];

    (void)snprintf(document_root, sizeof document_root, "DocumentRoot /app/%s", root);
    (void)snprintf(directory, sizeof directory, "<Directory /app/%s>", root);
    const char *const lines[] = {
        "ServerName localhost",
        document_root,
        "CustomLog ${APACHE_LOG_DIR}/access.log combined",
        "SetEnvIf X-Forwarded-Proto ^https$ HTTPS=on",
        ("SetEnvIf Request_Method . " PHP_HTTPS_VARIABLE "=off"),
        ("SetEnvIf X-Forwarded-Proto ^https$ " PHP_HTTPS_VARIABLE "=on"),
        "RedirectMatch 404 /\\.(?!well-known/)",
        "RedirectMatch 404 (?i)\\.php(~|\\.(bak|old|orig|save))$",
        exposed ? "RedirectMatch 404 (?i)\\.(bak|db|dist|inc|ini|lock|log|neon|phtml|sql|"
                  "sql\\.gz|sqlite3?|toml|twig|ya?ml)(-wal|-journal)?$"
                : NULL,
        exposed ? "RedirectMatch 404 ^/(bin/[^.]+|(composer|package|package-lock)\\.json|"
                  "Dockerfile.*|Makefile|Procfile)$"
                : NULL,
        exposed && app_has(r->folder, "composer.json") ? "RedirectMatch 404 ^/vendor/" : NULL,
        directory,
        "Options FollowSymLinks",
        "AllowOverride All",
        "Require all granted",
        exposed ? NULL : "FallbackResource /index.php",
        "</Directory>",
        denies ? if_has_password_hash : NULL,
        denies ? "Require all denied" : NULL,
        denies ? "ErrorDocument 403 \"Flylight refuses a file with a password "
                 "hash: " PASSWORD_HASH_ADVICE "\""
               : NULL,
        denies ? "</If>" : NULL};
    put_lines(out, lines, FLY_ARRAY_COUNT(lines), "/etc/apache2/sites-available/000-default.conf");
}

/* With php.ini-production alone, an upload ends at 2 MB, and visitors get the source of a script
 * that begins with "<?". */
static void put_settings(const struct recipe *r, FILE *out)
{
    const char *const lines[] = {
        "variables_order=EGPCS", ("upload_max_filesize=" DECIMAL(UPLOAD_BYTES)),
        ("post_max_size=" DECIMAL(UPLOAD_BYTES)),
        php_rules_have(r->app, APP_SHORT_TAGS) ? "short_open_tag=On" : NULL};
    put_lines(out, lines, FLY_ARRAY_COUNT(lines), "\"$PHP_INI_DIR/conf.d/environment.ini\"");
}

static void php_base(const struct recipe *r, FILE *out)
{
    put_extensions(r, out);
    recipe_run(out, "cp \"$PHP_INI_DIR/php.ini-production\" \"$PHP_INI_DIR/php.ini\" && "
                    "a2enmod expires headers rewrite && "
                    "echo 'Listen ${PORT}' >/etc/apache2/ports.conf");
    put_settings(r, out);
    put_site(r, out);
    if (app_has(r->folder, "symfony.lock")) {
        (void)fputs("ENV APP_ENV=prod\n", out);
    } else if (app_has(r->folder, "artisan")) {
        (void)fputs("ENV LOG_CHANNEL=stderr\n", out);
    }
}

static void php_early(const struct recipe *r, FILE *out)
{
    if (language_uses_composer(r->folder)) {
        (void)fputs("COPY --from=docker.io/library/composer:2 /usr/bin/composer /usr/bin/\n", out);
        char command[APP_WORD_SIZE];
        (void)snprintf(command, sizeof command, "command -v unzip || { %s git unzip; }",
                       apt_install(r));
        recipe_run(out, command);
    }
}

struct restorer {
    const struct recipe *recipe;
    FILE *out;
};

/* An ignore file keeps the user's local data out of the image. The app still needs the empty
 * directories of its repository, and Apache must not serve what the app writes there. */
static void restore_directory(void *user, const char *path, const char *text)
{
    const struct restorer *to = user;
    const struct recipe *r = to->recipe;
    char rules[APP_WORD_SIZE];

    (void)text;
    (void)snprintf(rules, sizeof rules, "%s/.htaccess", path);
    if (ignore_excludes(r->ignore, rules) && !detect_contains(r->folder, rules, "<Files") &&
        (detect_contains(r->folder, rules, "equire all denied") ||
         detect_contains(r->folder, rules, "eny from all"))) {
        (void)fprintf(to->out, " \\\n && mkdir -p ./%s && echo 'Require all denied' >./%s", path,
                      rules);
    } else if (ignore_excludes(r->ignore, rules) && sources_has_placeholder(r->folder, path)) {
        (void)fprintf(to->out, " \\\n && mkdir -p ./%s", path);
    }
}

static void php_install(const struct recipe *r, FILE *out)
{
    if (r->ignore->count > 0) {
        (void)fputs("RUN true", out);
        sources_walk(r->folder, "", restore_directory, &(struct restorer){r, out});
        (void)fputc('\n', out);
    }
    if (language_uses_composer(r->folder)) {
        recipe_run(out, "COMPOSER_ALLOW_SUPERUSER=1 composer install --no-dev --no-interaction "
                        "--optimize-autoloader");
    }
    php_adapt_files(r, out);
}

/* A new volume would hide the files that the app ships in its data directory, such as the .htaccess
 * that protects the data. The entry point therefore copies them into an empty volume. */
static void php_prepare(const struct recipe *r, FILE *out)
{
    static const char *const script[] = {
        "#!/bin/bash",
        "shopt -s dotglob extglob nullglob",
        ("for seed in " SEEDS "/*; do"),
        "  [ -r \"$seed/to\" ] && [ -w \"$seed/to\" ] || continue",
        "  files=(\"$seed\"/to/!(lost+found))",
        "  if [ ${#files[@]} = 0 ] || [ -e \"$seed/to/.filling\" ]; then",
        "    : >\"$seed/to/.filling\" && cp -R \"$seed/from/.\" \"$seed/to/\" &&",
        "      rm \"$seed/to/.filling\" || exit",
        "  fi",
        "done",
        "exec env \"$@\""};

    (void)r;
    put_lines(out, script, FLY_ARRAY_COUNT(script),
              ENTRYPOINT " && chmod 755 " ENTRYPOINT " && chown www-data: /app /data");
    (void)fputs("STOPSIGNAL SIGTERM\n", out);
}

static void put_volumes(const struct recipe *r, FILE *out)
{
    char commands[2 * APP_TEXT_SIZE];
    char word[APP_TEXT_SIZE / 4];

    for (size_t i = 0; i < json_array_size(r->volumes); i++) {
        const char *path = json_string_value(json_array_get(r->volumes, i));
        if (!detect_quote(path, word, sizeof word)) {
            continue;
        }
        /* An empty volume gets the owner of the directory that it covers. */
        const int size =
            snprintf(commands, sizeof commands, "install -d -o www-data -g www-data %s", word);
        if (start_script_path_below(path, "/app")) {
            (void)snprintf(commands + size, sizeof commands - (size_t)size,
                           " && seed=" SEEDS "/%zu && mkdir -p $seed && cp -a %s/. $seed/from && "
                           "ln -s %s $seed/to",
                           i, word, word);
        }
        recipe_run(out, commands);
    }
}

/* Apache does not serve as root, so all the app's commands run as www-data. */
static void php_finish(const struct recipe *r, FILE *out)
{
    put_volumes(r, out);
    (void)fputs("USER www-data\n", out);
}

const struct recipe_language recipe_php = {.base = php_base,
                                           .early = php_early,
                                           .install = php_install,
                                           .prepare = php_prepare,
                                           .finish = php_finish,
                                           .owner = "www-data:www-data",
                                           .entrypoint = ENTRYPOINT};
