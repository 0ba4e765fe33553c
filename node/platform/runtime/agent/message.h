/*
 * message - what a node without root and flyagent, which has it, say to each other: agent.h's calls
 * and hooks as messages, each one packet of a unix socket (SOCK_SEQPACKET).
 *
 *   u8 version | u8 kind | u64 ticket | u64 vm | u32 turn | u64 seq | then as the kind says
 *
 * Whoever reads trusts no byte: what has been decoded is within the bounds that the agent relies
 * on. A kind that is new has no new version: only who asks about images says it, and a flyagent
 * that does not know it ends the connection, which begins anew. No message names a path, a mount or
 * a program of the host: those are flyagent's own business.
 */
#ifndef FLY_NODE_RUNTIME_AGENT_MESSAGE_H
#define FLY_NODE_RUNTIME_AGENT_MESSAGE_H

#include <stdbool.h>
#include <stdint.h>

#include "node/platform/runtime/agent/agent.h"
#include "proto/base/bytes.h"
#include "proto/base/status.h"
#include "proto/model/archive.h"

enum {
    MESSAGE_VERSION = 2,
    MESSAGE_STORE_MAX = WORKLOAD_BYTES_MAX + ENV_SEALED_MAX,
    MESSAGE_SIZE_MAX = AGENT_BYTES_MAX + 1024, /* and the largest part of an archive is smaller */
    MESSAGE_ADDRESS_SIZE = 64,
};

_Static_assert(MESSAGE_SIZE_MAX <= 2 * 212992 - 32, "a packet fits the default net.core.wmem_max");

enum message_kind {
    MESSAGE_BEGIN = 1, /* the node's first: `place` */
    MESSAGE_WANT,      /* step.vm */
    MESSAGE_GONE,      /* step.vm.id */
    MESSAGE_SETTLED,
    MESSAGE_STORE, /* ticket, `upload`: subject, bytes and env */
    MESSAGE_LOG,   /* ticket, step.vm.id */

    MESSAGE_BEGUN,  /* flyagent's first: `error`, `env_key`; the ticket's low half is a
                       runtime_obstacle, and its high half a fly.v1.DatabaseGuard */
    MESSAGE_REPORT, /* step, without what only the log says */
    MESSAGE_STORED, /* ticket, `error` */
    MESSAGE_OPENED, /* ticket, `error`; without an error, a descriptor comes along */

    MESSAGE_UPLOAD,   /* the node's: ticket, `upload` */
    MESSAGE_UPLOADED, /* the answer: ticket, `error`, `have` */

    MESSAGE_ASK,  /* the node's: ticket, `question`, `upload`: what agent_ask takes */
    MESSAGE_TOLD, /* the answer: ticket, `error`, `have`, `comes`, upload.bytes */
};

/* Where VMs run, as the node knows it; "": not told. */
struct message_place {
    char region[FLY_REGION_SIZE];
    char machine[FLY_NAME_SIZE];
    char bind[MESSAGE_ADDRESS_SIZE];
    uint16_t port_min;
    uint16_t port_max;
};

struct message {
    enum message_kind kind;
    uint64_t ticket;
    struct message_place place;
    struct agent_step step;
    struct fly_error error;
    struct agent_upload upload; /* its bytes are borrowed */
    uint64_t have;
    enum agent_question question;
    bool comes;
    uint8_t env_key[ENV_KEY_SIZE];
};

/* The size of the packet. */
size_t message_encode(const struct message *m, uint8_t out[static MESSAGE_SIZE_MAX]);
/* False: it is none, or of another version. */
bool message_decode(struct fly_bytes packet, struct message *out);

#endif
