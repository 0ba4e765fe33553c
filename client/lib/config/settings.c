#include "client/lib/config/settings.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/config/context.h"
#include "client/lib/config/own_node.h"
#include "client/lib/session/address.h"
#include "proto/base/check.h"
#include "proto/base/small_file.h"
#include "proto/base/text.h"

enum { FILE_SIZE_MAX = 16384 };

static enum fly_status load_file(const char *path, struct settings *out, struct fly_error *error)
{
    static char text[FILE_SIZE_MAX + 1];
    enum fly_status status = small_file_read(path, SMALL_FILE_PUBLIC, text, sizeof text, error);

    if (status == FLY_NOT_FOUND) {
        return FLY_OK;
    }
    if (status == FLY_OK) {
        status = settings_parse((struct fly_bytes){(const uint8_t *)text, strlen(text)}, path, out,
                                error);
    }
    explicit_bzero(text, sizeof text);
    return status;
}

/* It may be broken over lines, but no line has two words behind "export FLYRPC_TOKEN=". */
static bool one_word(const char *text)
{
    const char *equals = strrchr(text, '=');

    text = equals != NULL ? equals + 1 : text;
    for (const char *c = text + strcspn(text, " \t"); *c != '\0'; c += strcspn(c, " \t")) {
        bool begun = c > text && strchr("\r\n>", c[-1]) == NULL;
        c += strspn(c, " \t");
        if (begun && strchr("\r\n", *c) == NULL) {
            return false;
        }
    }
    return true;
}

static enum fly_status read_token_file(const char *path, char out[static SETTINGS_TOKEN_SIZE],
                                       struct fly_error *error)
{
    char text[SETTINGS_TOKEN_SIZE];

    if (small_file_read(path, SMALL_FILE_PUBLIC, text, sizeof text, error) != FLY_OK) {
        return fly_error_wrap(error, "token file");
    }
    static const char head[] = "v4.public.";
    bool one = strstr(text, head) != NULL || one_word(text);
    fly_bare_token(text);
    if (!one || text[0] == '\0' || strstr(text + 1, head) != NULL) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "token file: %s: must contain exactly one token", path);
    }
    (void)fly_copy_string(out, SETTINGS_TOKEN_SIZE, text);
    return FLY_OK;
}

enum fly_status settings_read_ca(const char *path, char out[static SETTINGS_CA_MAX],
                                 struct fly_error *error)
{
    enum fly_status status =
        small_file_read_pem(path, SMALL_FILE_PUBLIC, out, SETTINGS_CA_MAX, error);

    if (status == FLY_OK && strstr(out, "-----BEGIN CERTIFICATE-----") == NULL) {
        status = fly_error_set(error, FLY_INVALID_ARGUMENT, "%s: contains no certificate", path);
    }
    return status == FLY_OK ? FLY_OK : fly_error_wrap(error, "CA file");
}

static enum fly_status from_variable(const char *name, char *to, size_t max,
                                     struct fly_error *error)
{
    const char *value = getenv(name);

    if (value != NULL && !fly_copy_string(to, max, value)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "%s: the value is too long", name);
    }
    fly_text_bare(to);
    return FLY_OK;
}

static enum fly_status transport_from_environment(struct settings *out, struct fly_error *error)
{
    char text[64] = "";
    const enum fly_status status = from_variable("FLYRPC_TRANSPORT", text, sizeof text, error);

    if (status == FLY_OK && text[0] != '\0' && !settings_parse_transport(text, &out->transport)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "FLYRPC_TRANSPORT: must be nng or socket");
    }
    return status;
}

static enum fly_status from_environment(struct settings *out, struct fly_error *error)
{
    char edge[SETTINGS_ADDR_SIZE] = "";
    enum fly_status status = from_variable("FLYRPC_ADDR", out->addr, sizeof out->addr, error);

    status = status == FLY_OK ? from_variable("FLYRPC_EDGE", edge, sizeof edge, error) : status;
    if (status == FLY_OK && edge[0] != '\0') {
        if (out->addr[0] != '\0' && strcmp(out->addr, edge) != 0) {
            return fly_error_set(
                error, FLY_INVALID_ARGUMENT,
                "FLYRPC_ADDR and FLYRPC_EDGE are the same setting: unset one of them");
        }
        (void)fly_copy_string(out->addr, sizeof out->addr, edge);
    }
    status = status == FLY_OK ? from_variable("FLYRPC_TOKEN", out->token, sizeof out->token, error)
                              : status;
    status = status == FLY_OK ? transport_from_environment(out, error) : status;
    return status == FLY_OK ? from_variable("FLYRPC_CA", out->ca, sizeof out->ca, error) : status;
}

static enum fly_status from_user_file(struct settings *out, struct fly_error *error)
{
    char path[SETTINGS_PATH_SIZE];

    return context_path("flyrpc.json", path) ? load_file(path, out, error) : FLY_OK;
}

static enum fly_status from_context(struct settings *out, struct fly_error *error)
{
    char name[CONTEXT_NAME_SIZE];

    context_current(name);
    if (name[0] == '\0') {
        return FLY_OK;
    }
    enum fly_status status = context_read(name, out, error);
    (void)fly_copy_string(out->context, sizeof out->context, name);
    return status;
}

static void merge(struct settings *into, const struct settings *from, enum settings_source source)
{
    if (into->addr[0] == '\0') {
        (void)fly_copy_string(into->addr, sizeof into->addr, from->addr);
        into->addr_source = source;
    }
    if (into->ca[0] == '\0') {
        (void)fly_copy_string(into->ca, sizeof into->ca, from->ca);
    }
    if (into->transport == SETTINGS_TRANSPORT_UNSET) {
        into->transport = from->transport;
    }
    /* the two are one setting: a token file of a stronger source beats a token of a weaker one */
    if (into->token[0] == '\0' && into->token_file[0] == '\0') {
        (void)fly_copy_string(into->token, sizeof into->token, from->token);
        (void)fly_copy_string(into->token_file, sizeof into->token_file, from->token_file);
        (void)fly_copy_string(into->context, sizeof into->context, from->context);
        into->token_source = source;
    }
}

/* Resolves the list once and for all. False: an address would not be reached over TLS. */
static bool resolve_to_tls(const char *list, struct settings *out)
{
    char urls[ADDRESS_URLS_MAX][ADDRESS_URL_SIZE];
    char address[ADDRESS_URL_SIZE];
    struct fly_error error;

    while (address_next(&list, address)) {
        size_t count = 0;
        if (address_resolve(address, urls, &count, &error) != FLY_OK) {
            return false;
        }
        for (size_t i = 0; i < count; i++) {
            if (!address_url_tls(urls[i]) || !settings_add_addr(out, urls[i])) {
                return false;
            }
        }
    }
    return out->addr[0] != '\0' && address_list_check(out->addr, &error) == FLY_OK;
}

/* An address alone selects a node of the cluster to which the user has signed in. The context's
 * authority must vouch for that node, so the token cannot reach anyone else. */
static void borrow_context(struct settings *out)
{
    struct settings context = {0};
    struct settings borrowed = {.transport = out->transport, .addr_source = out->addr_source};
    struct fly_error error;

    if (out->ca[0] == '\0' && out->token[0] == '\0' && out->token_file[0] == '\0' &&
        from_context(&context, &error) == FLY_OK && context.ca[0] != '\0' &&
        resolve_to_tls(out->addr, &borrowed)) {
        merge(&borrowed, &context, SETTINGS_FROM_CONTEXT);
        *out = borrowed;
    }
}

enum fly_status settings_resolve(const struct settings *flags, struct settings *out,
                                 struct fly_error *error)
{
    static const struct settings defaults = {.addr = SETTINGS_ADDR_DEFAULT};
    struct settings environment = {0};
    struct settings context = {0};
    struct settings user = {0};
    struct settings machine = {0};
    enum fly_status status = from_environment(&environment, error);
    const bool names_edge = flags->addr[0] != '\0' || environment.addr[0] != '\0';

    if (status == FLY_OK && !names_edge) {
        status = from_context(&context, error);
    }
    status = status == FLY_OK ? from_user_file(&user, error) : status;
    status = status == FLY_OK ? load_file("/etc/flylight/flyrpc.json", &machine, error) : status;
    if (status != FLY_OK) {
        return status;
    }
    *out = *flags;
    out->addr_source = out->token_source = SETTINGS_FROM_OPTION;
    merge(out, &environment,
          getenv(SETTINGS_PASSED_VARIABLE) != NULL ? SETTINGS_UNSTATED : SETTINGS_FROM_VARIABLE);
    merge(out, &context, SETTINGS_FROM_CONTEXT);
    merge(out, &user, SETTINGS_FROM_USER_FILE);
    merge(out, &machine, SETTINGS_FROM_MACHINE_FILE);
    if (names_edge) {
        borrow_context(out);
    }
    const bool was_given = out->token[0] != '\0';
    fly_bare_token(out->token);
    if (out->token[0] != '\0' && out->token_file[0] != '\0') {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "both a token and a token file are set: use only one");
    }
    if (out->token_file[0] != '\0') {
        status = read_token_file(out->token_file, out->token, error);
    }
    /* Nothing is left of a token such as "***", and the admin's must not take its place. */
    if (status == FLY_OK && out->addr[0] == '\0' && (!was_given || out->token[0] != '\0')) {
        own_node_settings(out);
    }
    merge(out, &defaults, SETTINGS_FROM_DEFAULT);
    return status;
}
