#include "node/cluster/join/join_probe.h"

#include <poll.h>
#include <string.h>

#include <sodium.h>

#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/wire/validate.h"

enum { ARENA_SIZE = 2048 };

bool join_probe_read(const Fly__V1__JoinProbe *message, struct join_probe *out)
{
    struct config_address address;

    if (!config_host_parse(message->address, &address) || address.any || address.loopback ||
        message->n_tcp_ports >= JOIN_PROBE_PORTS_MAX ||
        strspn(message->nonce, "0123456789abcdef") != PORT_PROBE_NONCE_MAX ||
        !fly_copy_string(out->nonce, sizeof out->nonce, message->nonce)) {
        return false;
    }
    memcpy(out->address, address.host, sizeof out->address);
    out->count = 1 + message->n_tcp_ports;
    for (size_t i = 0; i < out->count; i++) {
        const uint32_t port = i == 0 ? message->udp_port : message->tcp_ports[i - 1];
        if (port == 0 || port > UINT16_MAX) {
            return false;
        }
        out->ports[i] = (uint16_t)port;
    }
    return true;
}

Fly__V1__JoinProbe *join_probe_write(const struct join_probe *probe, struct join_probe_message *out)
{
    fly__v1__join_probe__init(&out->pb);
    for (size_t i = 1; i < probe->count; i++) {
        out->ports[out->pb.n_tcp_ports++] = probe->ports[i];
    }
    out->pb.address = (char *)probe->address;
    out->pb.tcp_ports = out->ports;
    out->pb.udp_port = probe->ports[0];
    out->pb.nonce = (char *)probe->nonce;
    return &out->pb;
}

void join_probe_run(const struct join_probe *probe, struct join_probe_result *result)
{
    struct port_probe probes[JOIN_PROBE_PORTS_MAX];
    const size_t count = probe->count;
    bool ended = false;

    for (size_t i = 0; i < count; i++) {
        port_probe_start(&probes[i], probe->address, probe->ports[i], i == 0, probe->nonce);
    }
    for (int polls = 0; !ended && polls < PORT_PROBE_MS / PORT_PROBE_POLL_MS; polls++) {
        (void)poll(NULL, 0, polls > 0 ? PORT_PROBE_POLL_MS : 0);
        ended = true;
        for (size_t i = 0; i < count; i++) {
            ended = port_probe_poll(&probes[i]) && ended;
        }
    }
    for (size_t i = 0; i < count; i++) {
        result->states[i] = probes[i].state;
        port_probe_stop(&probes[i]);
    }
}

size_t join_probe_seal(const struct join_probe_result *result, const uint8_t *key,
                       uint8_t out[static JOIN_PROBE_SEALED_MAX])
{
    Fly__V1__JoinProbeResult message = FLY__V1__JOIN_PROBE_RESULT__INIT;
    uint8_t packed[JOIN_PROBE_SEALED_MAX - crypto_box_SEALBYTES];

    message.source = (char *)result->source;
    message.n_states = JOIN_PROBE_PORTS_MAX;
    message.states = (uint32_t *)result->states;
    FLY_CHECK(fly__v1__join_probe_result__get_packed_size(&message) <= sizeof packed);
    const size_t size = fly__v1__join_probe_result__pack(&message, packed);
    return crypto_box_seal(out, packed, size, key) == 0 ? size + crypto_box_SEALBYTES : 0;
}

enum fly_status join_probe_open(const Fly__V1__JoinAdmitReply *reply, const uint8_t *key,
                                const uint8_t *secret, struct join_probe_result *out,
                                struct fly_error *error)
{
    const ProtobufCMessageDescriptor *type = &fly__v1__join_probe_result__descriptor;
    uint8_t plain[JOIN_PROBE_SEALED_MAX];
    _Alignas(16) uint8_t memory[ARENA_SIZE];
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    const struct fly_bytes bytes = {plain, reply->sealed.len - crypto_box_SEALBYTES};
    struct config_address source;

    if (reply->sealed.len < crypto_box_SEALBYTES || reply->sealed.len > sizeof plain ||
        crypto_box_seal_open(plain, reply->sealed.data, reply->sealed.len, key, secret) != 0 ||
        validate_message(type, bytes, sizeof memory, NULL, error) != FLY_OK) {
        return fly_error_set(error, FLY_UNAUTHENTICATED,
                             "invalid response from the admitting node: not a probe's result");
    }
    const Fly__V1__JoinProbeResult *message = (void *)validate_unpack(type, bytes, &arena);
    FLY_CHECK(message != NULL);
    *out = (struct join_probe_result){.source = ""};
    if (config_host_parse(message->source, &source)) {
        memcpy(out->source, source.host, sizeof out->source);
    }
    for (size_t i = 0; i < message->n_states && i < JOIN_PROBE_PORTS_MAX; i++) {
        out->states[i] = message->states[i];
    }
    return FLY_OK;
}
