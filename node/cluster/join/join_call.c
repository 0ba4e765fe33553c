/*
 * join_call - join.h's joining side over RPC: the token's addresses in turn.
 */
#include <stdio.h>
#include <string.h>

#include "fly/v1/join.rpc.h"
#include "node/cluster/address/follow.h"
#include "node/cluster/join/join.h"
#include "node/cluster/peers/link_hello.h"
#include "node/cluster/peers/own_address.h"
#include "node/statedir/identity_keys.h"
#include "node/statedir/renewal.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/cluster_version.h"
#include "proto/model/old_member.h"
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

/* One connection to an admitting node. */
struct session {
    struct rpc_channel *channel;
    struct join_client *client;
    int64_t timeout_ms;
    bool probed; /* the node has answered the last probe with `result` */
    struct join_probe_result result;
};

static enum fly_status admit(struct session *s, const Fly__V1__JoinBeginReply *begun,
                             struct fly_error *error)
{
    struct join_client *client = s->client;
    const struct rpc_call_options options = {
        .timeout_ms = s->timeout_ms + (client->probe != NULL ? PORT_PROBE_MS : 0)};
    Fly__V1__JoinAdmitRequest request;
    struct rpc_reply reply = {.status = FLY_OK};
    enum fly_status status = join_client_admit(client, begun, fly_clock_wall_ms(), &request, error);

    if (status != FLY_OK) {
        return fly_error_wrap(error, "%s", client->server_url);
    }
    status = rpc_channel_call(s->channel, &rpc_join_admit, &request.base, &options, &reply);
    const Fly__V1__JoinAdmitReply *answer = (const Fly__V1__JoinAdmitReply *)reply.message;
    if (status != FLY_OK) {
        status = ended(&reply, client->server_url, error);
    } else if (client->probe != NULL) {
        status =
            join_probe_open(answer, client->reply_box, client->reply_secret, &s->result, error);
        s->probed = status == FLY_OK;
    } else {
        status = join_client_welcome(client, answer, fly_clock_wall_ms(), error);
    }
    rpc_reply_fini(&reply);
    return status;
}

static enum fly_status begin_and_admit(struct session *s, struct fly_error *error)
{
    const struct rpc_call_options options = {.timeout_ms = s->timeout_ms};
    struct rpc_reply reply = {.status = FLY_OK};
    Fly__V1__JoinBeginRequest request;

    s->probed = false;
    join_client_begin(s->client, &request);
    enum fly_status status =
        rpc_channel_call(s->channel, &rpc_join_begin, &request.base, &options, &reply);
    const Fly__V1__JoinBeginReply *begun = (const Fly__V1__JoinBeginReply *)reply.message;
    if (status != FLY_OK) {
        status = ended(&reply, s->client->server_url, error);
    } else {
        status = admit(s, begun, error);
    }
    rpc_reply_fini(&reply);
    return status;
}

static enum fly_status check_reach(struct session *s, struct join_reach *reach, const char *own,
                                   struct fly_error *error)
{
    enum fly_status status = FLY_OK;

    if (!join_reach_open(reach, own)) {
        return FLY_OK;
    }
    s->client->probe = &reach->probe;
    do {
        status = begin_and_admit(s, error);
    } while (s->probed && join_reach_next(reach, s->client->server.name, &s->result));
    s->client->probe = NULL;
    join_reach_close(reach);
    if (status == FLY_OK && join_reach_refuses(reach)) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "this machine has not joined, and the join token was not used");
    }
    return status;
}

/* `own` is this machine's address on the way to the node; "": that way stays on loopback. */
static enum fly_status ask(struct join_client *client, struct join_reach *reach, const char *own,
                           int64_t timeout_ms, struct fly_error *error)
{
    /* not looked at: the exchange is sealed and proven by itself (join.h) */
    const struct rpc_tls tls = {.verify_peer = false};
    const struct rpc_channel_config config = {.url = client->server_url,
                                              .tls = &tls,
                                              .connect_timeout_ms = timeout_ms,
                                              .connect_follows_distance = true};
    struct session s = {.client = client, .timeout_ms = timeout_ms};
    enum fly_status status = rpc_channel_open(&s.channel, &config, error);

    if (status != FLY_OK) {
        return fly_error_wrap(error, "%s", client->server_url);
    }
    const uint32_t software = link_hello_software(s.channel);
    if (software != 0 && software < SOFTWARE_PREVIOUS) {
        status = fly_error_set(error, FLY_FAILED_PRECONDITION, "%s",
                               old_cluster_refusal(client->server_url, software).text);
    } else if (reach != NULL && own[0] != '\0') {
        status = check_reach(&s, reach, own, error);
    }
    status = status == FLY_OK ? begin_and_admit(&s, error) : status;
    rpc_channel_close(s.channel);
    return status;
}

/* For a node that was given no address. */
static void take_address(struct node_settings *settings, const struct join_reach *reach,
                         const char *own)
{
    const bool nat = reach != NULL && reach->verdict == JOIN_REACHED_AT_SOURCE;

    (void)fly_copy_string(settings->advertise, sizeof settings->advertise,
                          nat ? reach->source : own);
    settings->found = (struct settings_found){.nat = nat};
    memcpy(settings->found.address, settings->advertise, sizeof settings->found.address);
    follow_record(settings->advertise, &settings->follows);
}

/* Until one answers. A refusal by a node of the cluster is the answer: the others cannot know the
 * token better. */
static enum fly_status ask_all(struct join_client *client, struct join_reach *reach,
                               int64_t timeout_ms, struct fly_error *error)
{
    const struct join_token *token = client->token;
    enum fly_status status = FLY_UNAVAILABLE;
    bool answered = false;

    for (size_t i = 0; i < token->address_count && !answered; i++) {
        struct config_address to;
        char own[CONFIG_HOST_SIZE] = "";
        join_address_url(&token->addresses[i], client->server_url);
        if (config_address_parse(client->server_url, CONFIG_RPC_PORT, &to)) {
            (void)own_address_toward(to.host, own);
            follow_avoid_temporary(own);
        }
        client->asked = false;
        status = ask(client, reach, own, timeout_ms, error);
        if (status == FLY_OK && client->identity->settings.advertise[0] == '\0') {
            take_address(&client->identity->settings, reach, own);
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
        if (status == FLY_OK && options->settings.advertise[0] != '\0') {
            struct node_settings *kept = &identity->settings;
            own_address_move_stored(kept, options->settings.advertise);
            memcpy(kept->advertise_name, options->settings.advertise_name,
                   sizeof kept->advertise_name);
            kept->found = options->settings.found;
            kept->follows = options->settings.follows;
        }
        const struct settings_inventory *inventory = &options->settings.inventory;
        if (status == FLY_OK &&
            (inventory->machines[0] != '\0' || inventory->regions_file[0] != '\0')) {
            identity->settings.inventory = *inventory;
        }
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
        status = ask_all(&client, client.again ? NULL : options->reach, timeout_ms, error);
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
        status = ask_all(&client, NULL, timeout_ms, error);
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
