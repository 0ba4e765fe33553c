/*
 * join_call - join.h's joining side over RPC: the token's addresses in turn.
 */
#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "fly/v1/join.rpc.h"
#include "node/cluster/join/join.h"
#include "node/statedir/identity_keys.h"
#include "node/statedir/renewal.h"
#include "proto/base/clock.h"
#include "proto/rpc/channel.h"
#include "proto/rpc/method.h"

enum { TIMEOUT_MS = 10000 };

/* What a call ended with, in our own words' place. */
static enum fly_status ended(const struct rpc_reply *reply, const char *url,
                             struct fly_error *error)
{
    return fly_error_set(error, reply->status, "%s: %s", url,
                         reply->text[0] != '\0' ? reply->text : fly_status_name(reply->status));
}

static enum fly_status admit(struct rpc_channel *channel, struct join_client *client,
                             const struct rpc_reply *begun, const char *url, int64_t timeout_ms,
                             struct fly_error *error)
{
    const struct rpc_call_options options = {.timeout_ms = timeout_ms};
    Fly__V1__JoinAdmitRequest request;
    struct rpc_reply reply = {.status = FLY_OK};
    enum fly_status status =
        join_client_admit(client, (const Fly__V1__JoinBeginReply *)begun->message,
                          fly_clock_wall_ms(), &request, error);

    if (status != FLY_OK) {
        return fly_error_wrap(error, "%s", url);
    }
    if (rpc_channel_call(channel, &rpc_join_admit, &request.base, &options, &reply) != FLY_OK) {
        status = ended(&reply, url, error);
    } else {
        status = join_client_welcome(client, (const Fly__V1__JoinAdmitReply *)reply.message,
                                     fly_clock_wall_ms(), error);
    }
    rpc_reply_fini(&reply);
    return status;
}

static enum fly_status ask(struct join_client *client, const char *url, int64_t timeout_ms,
                           struct fly_error *error)
{
    /* not looked at: the exchange is sealed and proven by itself (join.h) */
    const struct rpc_tls tls = {.verify_peer = false};
    const struct rpc_channel_config config = {
        .url = url, .tls = &tls, .connect_timeout_ms = timeout_ms};
    const struct rpc_call_options options = {.timeout_ms = timeout_ms};
    struct rpc_channel *channel = NULL;
    struct rpc_reply reply = {.status = FLY_OK};
    Fly__V1__JoinBeginRequest request;
    enum fly_status status = rpc_channel_open(&channel, &config, error);

    if (status != FLY_OK) {
        return fly_error_wrap(error, "%s", url);
    }
    join_client_begin(client, &request);
    if (rpc_channel_call(channel, &rpc_join_begin, &request.base, &options, &reply) != FLY_OK) {
        status = ended(&reply, url, error);
    } else {
        status = admit(channel, client, &reply, url, timeout_ms, error);
    }
    rpc_reply_fini(&reply);
    rpc_channel_close(channel);
    return status;
}

/* The address of this host on the way to that one, as the kernel would choose it; nothing is sent.
 * Nothing is told of a way that stays on this host. */
static void own_address(const struct join_address *to, char out[static SETTINGS_ADDRESS_SIZE])
{
    static const uint8_t mapped[12] = {[10] = 0xff, [11] = 0xff};
    bool v4 = memcmp(to->ip, mapped, sizeof mapped) == 0;
    struct sockaddr_in in = {.sin_family = AF_INET, .sin_port = htons(to->port)};
    struct sockaddr_in6 in6 = {.sin6_family = AF_INET6, .sin6_port = htons(to->port)};
    struct sockaddr *at = v4 ? (struct sockaddr *)&in : (struct sockaddr *)&in6;
    socklen_t size = v4 ? sizeof in : sizeof in6;
    struct config_address parsed;
    int fd = socket(at->sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    memcpy(&in.sin_addr, to->ip + sizeof mapped, sizeof in.sin_addr);
    memcpy(&in6.sin6_addr, to->ip, sizeof in6.sin6_addr);
    bool known = fd >= 0 && connect(fd, at, size) == 0 && getsockname(fd, at, &size) == 0 &&
                 inet_ntop(at->sa_family, v4 ? (void *)&in.sin_addr : (void *)&in6.sin6_addr, out,
                           SETTINGS_ADDRESS_SIZE) != NULL;
    if (!known || !config_address_parse(out, 1, &parsed) || parsed.any || parsed.loopback) {
        out[0] = '\0';
    }
    if (fd >= 0) {
        (void)close(fd);
    }
}

/* Until one answers. A refusal by a node of the cluster is the answer: the others cannot know the
 * token better. */
static enum fly_status ask_all(struct join_client *client, int64_t timeout_ms,
                               struct fly_error *error)
{
    const struct join_token *token = client->token;
    enum fly_status status = FLY_UNAVAILABLE;
    bool answered = false;

    for (size_t i = 0; i < token->address_count && !answered; i++) {
        join_address_url(&token->addresses[i], client->server_url);
        client->asked = false;
        status = ask(client, client->server_url, timeout_ms, error);
        if (status == FLY_OK && client->identity->settings.advertise[0] == '\0') {
            own_address(&token->addresses[i], client->identity->settings.advertise);
        }
        answered = status == FLY_OK ||
                   (client->asked && status != FLY_UNAVAILABLE && status != FLY_DEADLINE_EXCEEDED);
    }
    return status;
}

/* A member asks for another credential, as what it is. */
static enum fly_status init_again(struct join_client *client, const struct join_token *token,
                                  struct identity *identity, struct fly_error *error)
{
    const struct credential held = identity->credential;
    enum fly_status status = join_client_init(client, token, identity, held.name, held.roles,
                                              fly_clock_wall_ms(), error);

    client->again = true;
    client->held = held;
    return status;
}

static enum fly_status take_folder(struct join_client *client, const struct join_options *options,
                                   struct identity *identity, struct fly_error *error)
{
    bool admits = (options->roles & NODE_ROLE_ADMIT) != 0;
    enum fly_status status = identity_join_begin(options->dir, admits, identity, error);

    if (status == FLY_ALREADY_EXISTS) {
        status = renewal_begin(options->dir, fly_clock_wall_ms(), identity, error);
        return status == FLY_OK ? init_again(client, options->token, identity, error) : status;
    }
    identity->settings = options->settings;
    return status;
}

enum fly_status join_call(const struct join_options *options, struct identity *identity,
                          struct fly_error *error)
{
    struct join_client client;
    int64_t timeout_ms = options->timeout_ms > 0 ? options->timeout_ms : TIMEOUT_MS;
    enum fly_status status =
        join_client_init(&client, options->token, identity, options->settings.name, options->roles,
                         fly_clock_wall_ms(), error);

    if (status != FLY_OK) {
        join_client_fini(&client);
        return status;
    }
    status = take_folder(&client, options, identity, error);
    if (status == FLY_OK) {
        status = ask_all(&client, timeout_ms, error);
    }
    if (status == FLY_OK) {
        status = identity_join_save(identity, fly_clock_wall_ms(), error);
    }
    if (status == FLY_OK && options->admitter != NULL) {
        struct contact *admitter = options->admitter;
        *admitter = (struct contact){.credential = client.server, .seen_ms = fly_clock_wall_ms()};
        (void)fly_copy_string(admitter->url, sizeof admitter->url, client.server_url);
    }
    join_client_fini(&client);
    if (status != FLY_OK) {
        identity_close(identity);
    }
    return status;
}

static enum fly_status ask_again(struct identity *identity, uint32_t more_roles,
                                 const struct join_address *at, int64_t timeout_ms,
                                 struct fly_error *error)
{
    struct join_token none = {.roles = identity->credential.roles,
                              .expires_ms = INT64_MAX,
                              .address_count = 1,
                              .addresses = {*at}};
    struct join_client client;

    (void)fly_copy_string(none.cluster, sizeof none.cluster, identity->record.id);
    join_token_ca_hash(identity->record.ca, none.ca_hash);
    enum fly_status status = init_again(&client, &none, identity, error);
    client.roles |= more_roles;
    if (status == FLY_OK) {
        status = ask_all(&client, timeout_ms, error);
    }
    join_client_fini(&client);
    return status;
}

enum fly_status join_renew(struct identity *identity, const struct join_address *at,
                           int64_t timeout_ms, struct fly_error *error)
{
    const enum fly_status status = ask_again(identity, 0, at, timeout_ms, error);

    return status == FLY_OK ? renewal_save(identity, error) : status;
}

enum fly_status join_promote(struct identity *identity, const struct join_address *at,
                             int64_t timeout_ms, struct fly_error *error)
{
    enum fly_status status =
        identity->has_admission ? FLY_OK : identity_make_admission_keys(identity, error);

    if (status == FLY_OK) {
        status = ask_again(identity, JOIN_HOLDER_ROLES, at, timeout_ms, error);
    }
    return status == FLY_OK ? identity_save_promotion(identity, error) : status;
}
