#include "node/platform/runtime/layer/volume/written_rules.h"

#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

enum { PLACEHOLDER_BYTES = 512 };

/* The lists have shell patterns, separated by spaces. */

static const char cache_names[] =
    "cache caches .cache _cache .*_cache .*-cache __pycache__ templates_c .npm .yarn .pnpm-store "
    ".node-gyp .next .nuxt .turbo .gradle .m2 hsperfdata_*";
static const char cache_paths[] =
    "/tmp /var/tmp /run /var/run /var/lock /dev /var/lib/nginx /var/lib/apt /var/lib/dpkg "
    "/var/lib/apache2 /var/lib/php /data/flylight/bin /data/flylight/vm */storage/framework "
    "*/.config/nextjs-nodejs */.config/configstore */.config/go */.config/matplotlib";

/* Forums write their style sheets there only when they are installed, or when a theme changes. */
static const char lasting_cache_files[] = "*/cache/themes/*.css";

static const char incidental_names[] = "tmp temp .tmp *_temp log logs node_modules staticfiles";
static const char incidental_paths[] =
    "/etc/nginx /etc/apache2 /etc/php /etc/ssl/certs /etc/alternatives /usr/local/etc "
    "/etc/*/supervise";
static const char incidental_files[] =
    "*.log *.log.[0-9]* *.pid *.lock *.tmp .~* *.pyc *.swp .*_history .lesshst .viminfo "
    ".wget-hsts nohup.out";
/* Entrypoints generate these in /etc from environment variables. */
static const char configuration_files[] = "*.conf *.cnf *.ini";

static const char shared_paths[] =
    "/app /etc /home /home/* /media /mnt /opt /root /usr /usr/* /usr/local/* /var /var/lib "
    "/var/local /var/opt /var/spool /data/flylight";
static const char shared_names[] = ".config .local";

static const char code_files[] =
    "*.js *.mjs *.cjs *.jsx *.ts *.tsx *.vue *.svelte *.py *.php *.rb *.erb *.pl *.pm *.cgi *.lua "
    "*.go *.rs *.ex *.exs *.beam *.jar *.war *.class *.dll *.so *.so.* *.wasm *.sh *.html *.css "
    "*.ejs *.hbs *.pug *.twig *.tmpl *.j2 *.sql";

static bool matches(const char *patterns, const char *text, int flags)
{
    char pattern[NAME_MAX + 1];

    for (const char *at = patterns; *at != '\0'; at += *at == ' ') {
        const size_t size = strcspn(at, " ");
        memcpy(pattern, at, size);
        pattern[size] = '\0';
        if (fnmatch(pattern, text, flags) == 0) {
            return true;
        }
        at += size;
    }
    return false;
}

static const char *name_of(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash != NULL ? slash + 1 : path;
}

bool written_is_within(const char *path, const char *directory)
{
    size_t size = strlen(directory);

    if (size > 0 && directory[size - 1] == '/') {
        size--;
    }
    return strncmp(path, directory, size) == 0 && (path[size] == '\0' || path[size] == '/');
}

static bool is_incidental_directory(const char *path)
{
    return matches(incidental_names, name_of(path), FNM_CASEFOLD) ||
           matches(incidental_paths, path, 0);
}

bool written_is_cache_directory(const char *path)
{
    return matches(cache_names, name_of(path), FNM_CASEFOLD) || matches(cache_paths, path, 0);
}

enum written_class written_classify(const char *path)
{
    const char *name = name_of(path);
    bool incidental = matches(incidental_files, name, 0);
    char directory[PATH_MAX] = "";

    for (const char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        (void)snprintf(directory, sizeof directory, "%.*s", (int)(slash - path), path);
        if (written_is_cache_directory(directory) && !matches(lasting_cache_files, path, 0)) {
            return WRITTEN_CACHE;
        }
        incidental = incidental || is_incidental_directory(directory);
    }
    if (matches(cache_paths, path, 0)) {
        return WRITTEN_CACHE;
    }
    if (written_is_within(path, "/etc")) {
        incidental =
            incidental || strcmp(directory, "/etc") == 0 || matches(configuration_files, name, 0);
    }
    return incidental ? WRITTEN_INCIDENTAL : WRITTEN_DATA;
}

bool written_is_shared_directory(const char *path)
{
    return matches(shared_paths, path, FNM_PATHNAME) ||
           (!written_is_within(path, "/data") &&
            (matches(shared_names, name_of(path), 0) || matches("*/.local/share", path, 0)));
}

bool written_is_installer_marker(const char *path)
{
    /* Not install.lock or the like, whose presence locks the installer. */
    static const char markers[] = "installing.lock upgrading.lock .maintenance "
                                  "FIRST_INSTALL CAN_INSTALL ENABLE_INSTALL*";

    return matches(markers, name_of(path), 0) && written_classify(path) != WRITTEN_CACHE;
}

bool written_is_marker(const char *path, uint64_t size)
{
    const char *name = name_of(path);

    return matches("*.lock", name, 0) || (size == 0 && !matches(incidental_files, name, 0));
}

bool written_is_installer_lock(const char *path)
{
    return matches("*install* *setup*", path, FNM_CASEFOLD);
}

size_t written_filtered_directory(const char *path)
{
    char directory[PATH_MAX];

    for (const char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        (void)snprintf(directory, sizeof directory, "%.*s", (int)(slash - path), path);
        if (written_is_cache_directory(directory) || is_incidental_directory(directory)) {
            return strlen(directory);
        }
    }
    return 0;
}

bool written_is_placeholder(const char *script)
{
    char code[PLACEHOLDER_BYTES];
    size_t size = 0;

    for (const char *at = script; *at != '\0';) {
        const char *end = strncmp(at, "/*", 2) == 0 ? strstr(at + 2, "*/") : NULL;
        if (end != NULL) {
            at = end + 2;
        } else if (size + 1 < sizeof code) {
            code[size++] = *at++;
        } else {
            return false;
        }
    }
    code[size] = '\0';
    return !matches("*require* *include* *$*", code, FNM_CASEFOLD);
}

bool written_is_link_within_app(const char *path, const char *target)
{
    static const char app_files[] = "/app/* /var/www/*";

    return matches(app_files, path, 0) && (target[0] != '/' || matches(app_files, target, 0));
}

bool written_is_code(const char *name, uint64_t size, bool executable)
{
    /* A small index file only keeps a web server from listing the directory. */
    if (size < PLACEHOLDER_BYTES && matches("index.html index.php", name, 0)) {
        return false;
    }
    return matches(code_files, name, 0) || (executable && strchr(name, '.') == NULL);
}
