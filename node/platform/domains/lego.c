#include "node/platform/domains/lego.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/platform/domains/core/lego_output.h"
#include "node/platform/domains/core/provider.h"
#include "node/server/pool.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/file.h"
#include "proto/base/process.h"
#include "proto/base/small_file.h"

enum { WORDS_MAX = 96, RESOLVERS_MAX = 16, OPEN_DIRECTORIES = 8, DNS_PORT = 53 };

/* Runs $0 unless it is lego 5 or later, which has other options and paths. Debian's lego calls its
 * version "dev". */
static const char check_version[] =
    "version=$(\"$0\" --version 2>/dev/null); version=${version#lego version }\n"
    "case ${version#v} in [5-9].* | [1-9][0-9].*)\n"
    "  echo \"$0 has version ${version%% *}, but Flylight needs lego 4: replace it\"; exit 1\n"
    "esac\n"
    "exec \"$0\" \"$@\"";

/* Arguments or variables; the list ends with NULL. */
struct words {
    struct pool *pool;
    char *all[WORDS_MAX + 1];
    size_t count;
};

__attribute__((format(printf, 2, 3))) static void add(struct words *w, const char *format, ...)
{
    va_list arguments;
    char *text = NULL;

    va_start(arguments, format);
    FLY_CHECK(w->count < WORDS_MAX && vasprintf(&text, format, arguments) >= 0);
    va_end(arguments);
    w->all[w->count++] = pool_text(w->pool, text);
    free(text);
}

static const char *search_path(void)
{
    const char *path = getenv("PATH");

    return path != NULL ? path : "/usr/local/bin:/usr/bin:/bin";
}

static bool find_program(char out[static PATH_MAX])
{
    for (const char *at = search_path(); *at != '\0';) {
        const size_t size = strcspn(at, ":");
        (void)snprintf(out, PATH_MAX, "%.*s/lego", (int)size, at);
        if (out[0] == '/' && access(out, X_OK) == 0) {
            return true;
        }
        at += size + (at[size] == ':');
    }
    return false;
}

/* --- its directory --- */

static int remove_entry(const char *path, const struct stat *facts, int type, struct FTW *place)
{
    (void)facts;
    (void)type;
    (void)place;
    (void)remove(path);
    return 0;
}

static void remove_tree(const char *path)
{
    (void)nftw(path, remove_entry, OPEN_DIRECTORIES, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
}

void lego_clean_up(const struct node_config *settings)
{
    char path[PATH_MAX];

    (void)snprintf(path, sizeof path, "%s/acme", settings->state);
    remove_tree(path);
}

static bool make_parents(char *path, size_t from)
{
    for (char *at = strchr(path + from, '/'); at != NULL; at = strchr(at + 1, '/')) {
        *at = '\0';
        const bool made = mkdir(path, 0700) == 0 || errno == EEXIST;
        *at = '/';
        if (!made) {
            return false;
        }
    }
    return true;
}

/* lego registers this key again, and the server then returns the existing account. */
static bool write_account(const struct lego *l, const char *server, const char *email,
                          const struct acme_account *account)
{
    char host[CONFIG_TEXT_SIZE];
    char path[2 * PATH_MAX];

    server += strlen("https://");
    (void)snprintf(host, sizeof host, "%.*s", (int)strcspn(server, "/?#"), server);
    for (char *colon = strchr(host, ':'); colon != NULL; colon = strchr(colon, ':')) {
        *colon = '_';
    }
    (void)snprintf(path, sizeof path, "%s/accounts/%s/%s/keys/%s.key", l->directory, host, email,
                   email);
    const int fd = make_parents(path, strlen(l->directory))
                       ? open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600)
                       : -1;
    const bool written = fd >= 0 && fly_write_all(fd, account->key, strlen(account->key));
    return fd >= 0 && close(fd) == 0 && written;
}

static bool make_directory(struct lego *l, const struct node_config *settings)
{
    char path[PATH_MAX];

    (void)snprintf(path, sizeof path, "%s/acme/order-XXXXXX", settings->state);
    if (!make_parents(path, strlen(settings->state)) || mkdtemp(path) == NULL) {
        return false;
    }
    memcpy(l->directory, path, sizeof path);
    return true;
}

/* --- starting --- */

static void add_dns_arguments(struct words *w, const struct node_config *settings,
                              const Fly__V1__DomainRecord *r)
{
    const char *list = settings->acme_resolvers[0] != '\0' ? settings->acme_resolvers : NULL;
    char text[CONFIG_ADDRESS_TEXT_SIZE];
    struct config_address address;
    bool fits = false;

    add(w, "--dns=%s", r->dns_provider);
    for (size_t i = 0; i < RESOLVERS_MAX && config_next_part(&list, text, sizeof text, &fits);
         i++) {
        FLY_CHECK(config_address_parse(text, DNS_PORT, &address));
        config_address_format(address.host, address.port, text);
        add(w, "--dns.resolvers=%s", text);
    }
    if (strcmp(settings->acme_dns_check, "off") == 0) {
        add(w, "--dns.disable-cp");
    }
}

static void add_arguments(struct words *w, const char *program, const struct node_config *settings,
                          const char *email, const Fly__V1__DomainRecord *r)
{
    add(w, "setpriv");
    add(w, "--pdeathsig=KILL");
    add(w, "sh");
    add(w, "-c");
    add(w, "%s", check_version);
    add(w, "%s", program);
    add(w, "--path=.");
    add(w, "--server=%s", settings->acme_server);
    add(w, "--accept-tos");
    add(w, "--email=%s", email);
    add(w, "--key-type=ec256");
    add(w, "--filename=result");
    add(w, "--domains=%s", r->name);
    if (r->method == FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_DNS) {
        add_dns_arguments(w, settings, r);
    } else {
        add(w, "--http");
        add(w, "--http.webroot=.");
    }
    add(w, "run");
}

/* `ca` may be NULL. */
static void add_variables(struct words *w, const char *ca, const Fly__V1__DomainRecord *r)
{
    static const char *const inherited[] = {"https_proxy", "HTTPS_PROXY",   "no_proxy",
                                            "NO_PROXY",    "SSL_CERT_FILE", "SSL_CERT_DIR"};

    add(w, "PATH=%s", search_path());
    if (ca != NULL) {
        add(w, "LEGO_CA_CERTIFICATES=%s", ca);
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(inherited); i++) {
        const char *value = getenv(inherited[i]);
        if (value != NULL) {
            add(w, "%s=%s", inherited[i], value);
        }
    }
    for (size_t i = 0; i < r->n_dns_env && i < PROVIDER_ENV_MAX; i++) {
        add(w, "%s", r->dns_env[i]);
    }
}

/* Returns an errno. */
static int spawn(struct lego *l, char *const *arguments, char *const *variables)
{
    const struct fly_process lego = {.argv = (const char *const *)arguments,
                                     .environment = variables,
                                     .directory = l->directory,
                                     .files = {FLY_FILE_NULL(O_RDONLY),
                                               FLY_FILE_OPEN("log", O_WRONLY | O_CREAT | O_APPEND),
                                               FLY_FILE_COPY(STDOUT_FILENO)},
                                     .closes_others = true,
                                     .group = FLY_GROUP_OWN_SESSION,
                                     .signals = FLY_SIGNALS_RESET};

    const int failed = fly_process_start(&lego, &l->pid);
    l->pid = failed == 0 ? l->pid : 0;
    return failed;
}

enum fly_status lego_start(struct lego *l, const struct node_config *settings,
                           const struct acme_account *account, const Fly__V1__DomainRecord *r,
                           struct fly_error *error)
{
    const bool has_ca = settings->acme_ca[0] != '\0';
    struct pool pool = {0};
    struct words arguments = {.pool = &pool};
    struct words variables = {.pool = &pool};
    char program[PATH_MAX];
    char ca[PATH_MAX];
    char email[CONFIG_TEXT_SIZE];

    if (strcmp(settings->acme_server, "off") == 0) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION, "acme-server is set to off");
    }
    if (!find_program(program)) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION, "lego is missing: apt install lego");
    }
    if (has_ca && (realpath(settings->acme_ca, ca) == NULL || access(ca, R_OK) != 0)) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION, "acme-ca %s: %s", settings->acme_ca,
                             strerror(errno));
    }
    if (!fly_copy_string(email, sizeof email, settings->acme_email) || email[0] == '\0') {
        (void)snprintf(email, sizeof email, "hostmaster@%s", domain_base(r->name));
    }
    if (!make_directory(l, settings) || !write_account(l, settings->acme_server, email, account)) {
        return fly_error_set(error, FLY_INTERNAL, "%s/acme: %s", settings->state, strerror(errno));
    }
    add_arguments(&arguments, program, settings, email, r);
    add_variables(&variables, has_ca ? ca : NULL, r);
    const int failed = spawn(l, arguments.all, variables.all);
    pool_free(&pool);
    return failed == 0
               ? FLY_OK
               : fly_error_set(error, FLY_INTERNAL, "cannot run setpriv: %s", strerror(failed));
}

/* --- its results --- */

bool lego_poll(struct lego *l)
{
    int status = 0;
    const pid_t ended = l->pid != 0 ? waitpid(l->pid, &status, WNOHANG) : 0;

    if (ended != 0) {
        l->succeeded = ended > 0 && WIFEXITED(status) && WEXITSTATUS(status) == 0;
        l->pid = 0;
    }
    return l->pid == 0;
}

void lego_message(const struct lego *l, const Fly__V1__DomainRecord *r,
                  char out[static DOMAIN_TEXT_SIZE])
{
    char path[PATH_MAX + 8];
    char log[LEGO_OUTPUT_SIZE];
    ssize_t size = 0;

    (void)snprintf(path, sizeof path, "%s/log", l->directory);
    const int fd = l->directory[0] != '\0' ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (fd >= 0) {
        const off_t from = lseek(fd, 0, SEEK_END) - (off_t)(sizeof log - 1);
        size = pread(fd, log, sizeof log - 1, from > 0 ? from : 0);
        (void)close(fd);
    }
    log[size > 0 ? size : 0] = '\0';
    lego_last_message(log, r->dns_env, r->n_dns_env, out, DOMAIN_TEXT_SIZE);
}

enum fly_status lego_certificate(const struct lego *l, const char *name, struct certificate *out,
                                 struct fly_error *error)
{
    char path[PATH_MAX + 32];
    char chain[DOMAIN_PEM_SIZE];
    char key[DOMAIN_PEM_SIZE];

    (void)snprintf(path, sizeof path, "%s/certificates/result.crt", l->directory);
    enum fly_status status = small_file_read(path, SMALL_FILE_PUBLIC, chain, sizeof chain, error);
    (void)snprintf(path, sizeof path, "%s/certificates/result.key", l->directory);
    if (status == FLY_OK) {
        status = small_file_read(path, SMALL_FILE_PUBLIC, key, sizeof key, error);
    }
    if (status == FLY_OK) {
        status = certificate_read(chain, key, name, out, error);
    }
    explicit_bzero(key, sizeof key);
    return status;
}

void lego_end(struct lego *l)
{
    if (l->pid != 0) {
        (void)kill(-l->pid, SIGKILL);
        (void)waitpid(l->pid, NULL, 0);
    }
    if (l->directory[0] != '\0') {
        remove_tree(l->directory);
    }
    *l = (struct lego){.pid = 0};
}
