#include "client/lib/config/sign_in.h"

#include <stdio.h>
#include <string.h>

#include "client/lib/session/address.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/rpc/tls_ca.h"

static enum fly_status fail(struct failure *failure, enum fly_status status, const char *message)
{
    failure_fini(failure);
    *failure = (struct failure){.status = status};
    (void)fly_copy_string(failure->message, sizeof failure->message, message);
    return status;
}

/* The CA's newest certificate in a text that also has the one with this hash. */
static bool take_certificate(const char *text, const uint8_t hash[static CLUSTER_HASH_SIZE],
                             char out[static SETTINGS_CA_MAX])
{
    if (!tls_ca_find(text, hash, out)) {
        return false;
    }
    (void)tls_ca_update(out, text);
    return true;
}

/* From one edge, which may be anybody. */
static enum fly_status fetch_authority(const char *url, const struct invite *invite,
                                       int64_t timeout_ms, char out[static SETTINGS_CA_MAX],
                                       struct failure *failure)
{
    const struct rpc_tls anybody = {.verify_peer = false};
    const struct rpc_channel_config config = {.url = url,
                                              .tls = address_url_tls(url) ? &anybody : NULL,
                                              .connect_timeout_ms = timeout_ms};
    const struct rpc_call_options options = {.timeout_ms = timeout_ms};
    Fly__V1__AuthorityRequest request = FLY__V1__AUTHORITY_REQUEST__INIT;
    struct rpc_channel *channel = NULL;
    struct rpc_reply reply = {.status = FLY_OK};
    struct fly_error error = {.text = ""};
    enum fly_status status = rpc_channel_open(&channel, &config, &error);

    if (status != FLY_OK) {
        return fail(failure, status, error.text);
    }
    status = rpc_channel_call(channel, &rpc_edge_authority, &request.base, &options, &reply);
    if (status != FLY_OK) {
        failure_from_reply(failure, &reply);
    } else if (!take_certificate(((const Fly__V1__AuthorityReply *)reply.message)->certificate,
                                 invite->tls_ca_hash, out)) {
        status = fail(failure, FLY_UNAUTHENTICATED,
                      "the server at this address does not belong to the invite's cluster");
    }
    failure->sent = false; /* the invite was not */
    rpc_reply_fini(&reply);
    rpc_channel_close(channel);
    return status;
}

static enum fly_status find_authority(const struct invite *invite, int64_t timeout_ms,
                                      char out[static SETTINGS_CA_MAX], struct failure *failure)
{
    const char *at = invite->edges;
    char one[ADDRESS_URL_SIZE];
    enum fly_status status =
        fail(failure, FLY_INVALID_ARGUMENT, "the invite contains no edge address");

    while (status != FLY_OK && address_next(&at, one)) {
        char urls[ADDRESS_URLS_MAX][ADDRESS_URL_SIZE];
        size_t count = 0;
        struct fly_error error = {.text = ""};
        if (address_resolve(one, urls, &count, &error) != FLY_OK) {
            status = fail(failure, error.status, error.text);
        }
        for (size_t i = 0; i < count && status != FLY_OK; i++) {
            failure_fini(failure);
            status = fetch_authority(urls[i], invite, timeout_ms, out, failure);
        }
    }
    return status;
}

/* The token of a LoginReply. */
static enum fly_status take_token(enum fly_status status, const struct rpc_reply *reply,
                                  char out[static TOKEN_TEXT_MAX + 1], struct failure *failure)
{
    if (status == FLY_OK &&
        !fly_copy_string(out, TOKEN_TEXT_MAX + 1,
                         ((const Fly__V1__LoginReply *)reply->message)->token)) {
        return fail(failure, FLY_INTERNAL, "the edge returned a token that is too long");
    }
    return status;
}

/* Shows the new token: it is good, and the edge tells of others. */
static enum fly_status look_around(const struct invite *invite, int64_t timeout_ms,
                                   struct signed_in *out, struct failure *failure)
{
    struct session session;
    char told[CHOICES_LIST_SIZE];

    session_init(&session, invite->edges, out->token);
    session.ca_pem = out->ca_pem;
    enum fly_status status = session_connect(&session, timeout_ms, failure);
    (void)fly_copy_string(out->edges, sizeof out->edges, invite->edges);
    if (status == FLY_OK) {
        choices_told(&session.choices, told);
        (void)snprintf(out->cluster, sizeof out->cluster, "%s", session.hello->cluster);
        (void)snprintf(out->node, sizeof out->node, "%s", session.hello->node);
        if (told[0] != '\0' && strlen(out->edges) + 1 + strlen(told) < sizeof out->edges) {
            size_t size = strlen(out->edges);
            (void)snprintf(out->edges + size, sizeof out->edges - size, ",%s", told);
        }
    }
    session_fini(&session);
    return status;
}

enum fly_status sign_in(const struct invite *invite, const char *word, int64_t timeout_ms,
                        struct signed_in *out, struct failure *failure)
{
    Fly__V1__LoginRequest request = FLY__V1__LOGIN_REQUEST__INIT;
    struct rpc_reply reply = {.status = FLY_OK};
    struct session session;

    memset(out, 0, sizeof *out);
    *failure = (struct failure){.status = FLY_OK};
    enum fly_status status = find_authority(invite, timeout_ms, out->ca_pem, failure);
    if (status != FLY_OK) {
        return status;
    }
    failure_fini(failure);
    session_init(&session, invite->edges, "");
    session.ca_pem = out->ca_pem;
    request.invite = (char *)(uintptr_t)word;
    status = session_call(&session, &rpc_edge_login, &request.base, timeout_ms, &reply, failure);
    status = take_token(status, &reply, out->token, failure);
    session_fini(&session);
    rpc_reply_fini(&reply);
    return status == FLY_OK ? look_around(invite, timeout_ms, out, failure) : status;
}

enum fly_status sign_in_again(const char *edge, const char *ca_pem, const char *token,
                              int64_t timeout_ms, char out[static TOKEN_TEXT_MAX + 1],
                              struct failure *failure)
{
    Fly__V1__RenewRequest request = FLY__V1__RENEW_REQUEST__INIT;
    struct rpc_reply reply = {.status = FLY_OK};
    struct session session;

    session_init(&session, edge, token);
    session.ca_pem = ca_pem;
    enum fly_status status =
        session_call(&session, &rpc_edge_renew, &request.base, timeout_ms, &reply, failure);
    status = take_token(status, &reply, out, failure);
    session_fini(&session);
    rpc_reply_fini(&reply);
    return status;
}

bool sign_in_update_ca(const char *edge, const char *ca_pem, int64_t timeout_ms,
                       char out[static TLS_CA_TEXT_SIZE])
{
    const Fly__V1__AuthorityRequest request = FLY__V1__AUTHORITY_REQUEST__INIT;
    struct rpc_reply reply = {.status = FLY_OK};
    struct failure failure = {0};
    struct session session;

    session_init(&session, edge, "");
    session.ca_pem = ca_pem;
    const bool updated =
        ca_pem != NULL && fly_copy_string(out, TLS_CA_TEXT_SIZE, ca_pem) &&
        session_call(&session, &rpc_edge_authority, &request.base, timeout_ms, &reply, &failure) ==
            FLY_OK &&
        tls_ca_update(out, ((const Fly__V1__AuthorityReply *)reply.message)->certificate);
    session_fini(&session);
    failure_fini(&failure);
    rpc_reply_fini(&reply);
    return updated;
}

/* The node's name, unless another cluster has it here: then with some of this one's id. */
static void choose_name(const struct signed_in *in, char out[static CONTEXT_NAME_SIZE])
{
    char other[SETTINGS_CA_MAX];
    struct settings settings = {0};
    struct fly_error error;

    (void)fly_copy_string(out, CONTEXT_NAME_SIZE, fly_name_ok(in->node) ? in->node : "cluster");
    if (context_read(out, &settings, &error) == FLY_OK &&
        (settings_read_ca(settings.ca, other, &error) != FLY_OK ||
         !tls_ca_is_same(other, in->ca_pem))) {
        (void)snprintf(out, CONTEXT_NAME_SIZE, "%.50s-%.8s", in->node, in->cluster);
    }
    explicit_bzero(&settings, sizeof settings);
}

enum fly_status sign_in_save(const struct signed_in *in, const char *wanted,
                             char name[static CONTEXT_NAME_SIZE], struct fly_error *error)
{
    struct settings settings = {0};

    if (wanted == NULL) {
        choose_name(in, name);
    } else {
        (void)fly_copy_string(name, CONTEXT_NAME_SIZE, wanted);
    }
    (void)fly_copy_string(settings.addr, sizeof settings.addr, in->edges);
    (void)fly_copy_string(settings.token, sizeof settings.token, in->token);
    const enum fly_status status = context_write(name, &settings, in->ca_pem, error);
    explicit_bzero(&settings, sizeof settings);
    return status == FLY_OK ? context_use(name, error) : status;
}
