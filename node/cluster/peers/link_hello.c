#include "node/cluster/peers/link_hello.h"

#include <stdio.h>
#include <stdlib.h>

#include "fly/v1/edge.pb-c.h"
#include "node/statedir/renewal.h"
#include "proto/auth/hello.h"
#include "proto/base/arena.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/id.h"
#include "proto/model/cluster_version.h"
#include "proto/model/old_member.h"
#include "proto/wire/validate.h"

enum { ARENA_SIZE = 64 * 1024, TLS_NAME_BYTES = 20 };

void link_server_name(const struct credential *node, char out[static LINK_SERVER_NAME_SIZE])
{
    char hex[2 * TLS_NAME_BYTES + 1];

    fly_hex_encode(node->tls_hash, TLS_NAME_BYTES, hex);
    (void)snprintf(out, LINK_SERVER_NAME_SIZE, "%s.node.flylight", hex);
}

static struct hello_handshake handshake_of(const struct link_hello *l, const uint8_t *client_nonce,
                                           const uint8_t *server_nonce)
{
    return (struct hello_handshake){.cluster = l->self->record.id,
                                    .client_nonce = client_nonce,
                                    .server_nonce = server_nonce,
                                    .client = l->self->credential.id,
                                    .server = l->id};
}

size_t link_hello_make(void *user, const uint8_t client_nonce[static FRAME_NONCE_SIZE],
                       const uint8_t server_nonce[static FRAME_NONCE_SIZE], uint8_t *out,
                       size_t max)
{
    const struct link_hello *l = user;
    const struct identity *self = l->self;
    const struct hello_handshake h = handshake_of(l, client_nonce, server_nonce);
    uint8_t credential[CREDENTIAL_BYTES_MAX];
    struct credential own;
    uint8_t proof[NODE_SIGNATURE_SIZE];
    Fly__V1__Hello hello = FLY__V1__HELLO__INIT;

    renewal_credential(self, &own);
    hello_sign(&h, HELLO_CLIENT, &self->keys, own.tls_hash, proof);
    hello.agent = (char *)"flynode/" FLY_VERSION;
    hello.credential.data = credential;
    hello.credential.len = credential_encode(&own, credential);
    hello.proof.data = proof;
    hello.proof.len = sizeof proof;
    return fly__v1__hello__get_packed_size(&hello) <= max ? fly__v1__hello__pack(&hello, out) : 0;
}

enum fly_status link_hello_check(void *user, const uint8_t client_nonce[static FRAME_NONCE_SIZE],
                                 const uint8_t server_nonce[static FRAME_NONCE_SIZE],
                                 struct fly_bytes bytes, struct fly_error *error)
{
    const struct link_hello *l = user;
    const ProtobufCMessageDescriptor *type = &fly__v1__hello_reply__descriptor;
    const struct hello_handshake h = handshake_of(l, client_nonce, server_nonce);
    struct credential theirs;
    size_t size = 0;
    enum fly_status status = validate_message(type, bytes, ARENA_SIZE, &size, error);

    if (status != FLY_OK) {
        return status;
    }
    void *memory = aligned_alloc(16, (size + 15) / 16 * 16 + 16);
    FLY_CHECK(memory != NULL);
    struct fly_arena arena = fly_arena_over(memory, size);
    const Fly__V1__HelloReply *reply =
        (const Fly__V1__HelloReply *)validate_unpack(type, bytes, &arena);
    FLY_CHECK(reply != NULL);
    status = hello_verify(&h, HELLO_SERVER,
                          (struct fly_bytes){reply->credential.data, reply->credential.len},
                          (struct fly_bytes){reply->proof.data, reply->proof.len},
                          l->self->record.ca, fly_clock_wall_ms(), &theirs, error);
    if (status == FLY_OK && old_member_is(reply->version, 0)) {
        status =
            fly_error_set(error, FLY_UNAUTHENTICATED, "%s; " OLD_MEMBER_STEPS,
                          old_member_refusal(theirs.name, software_parse(reply->version), 0).text);
    }
    free(memory);
    return status;
}

uint32_t link_hello_software(const struct rpc_channel *channel)
{
    const struct fly_bytes bytes = rpc_channel_hello(channel);
    Fly__V1__HelloReply *reply =
        validate_message(&fly__v1__hello_reply__descriptor, bytes, ARENA_SIZE, NULL, NULL) == FLY_OK
            ? fly__v1__hello_reply__unpack(NULL, bytes.size, bytes.data)
            : NULL;
    const uint32_t software = reply != NULL ? software_parse(reply->version) : 0;

    if (reply != NULL) {
        fly__v1__hello_reply__free_unpacked(reply, NULL);
    }
    return software;
}
