/*
 * links - this node's connections to other nodes, opened when needed, one per node.
 *
 * Each proves both ends (proto/auth/hello.h) before a call leaves. A call that cannot leave now
 * says so at once and the link opens behind it: whoever wanted it tries again after its pause.
 * Replies come on the loop's thread, through the mailbox, once each; a broken link ends its calls.
 * Callers give timeouts that suit a LAN, and a link adds an allowance for its measured distance.
 * Shell.
 */
#ifndef FLY_NODE_CLUSTER_PEERS_LINKS_H
#define FLY_NODE_CLUSTER_PEERS_LINKS_H

#include "node/cluster/peers/directory.h"
#include "node/cluster/peers/mailbox.h"
#include "node/statedir/identity.h"
#include "proto/auth/token.h"
#include "proto/base/list.h"
#include "proto/rpc/channel.h"

struct links;

enum {
    LINKS_MAX = DIRECTORY_MEMBERS_MAX,
    LINK_CALLS_MAX = 16384,
    LINK_BULK_CALLS_MAX = 16000, /* users' streams and parts of transfers, besides those */
    /* The other node keeps the 256 that were used last. Since the oldest of these was shown, fewer
     * than that can have been used: so it has them all. */
    LINK_PRESENTED_MAX = 128,
    LINK_OUT_MAX = 40 << 20,     /* bytes that wait to be sent; nearly all is for bulk data */
    LINK_STREAM_WINDOW = 262144, /* bytes that the other node may send ahead */
    LINK_PAUSE_MS = 50,          /* before a link that failed is tried again; doubles */
    LINK_PAUSE_MAX_MS = 500,
    LINK_CONNECT_MS = 2000,
    LINK_FAULT_MS = 5000,          /* a link that has failed for so long is reported */
    LINK_OPENING_MAX = 3,          /* at a time, to nodes that are alive */
    LINK_UNACKNOWLEDGED_MS = 3000, /* the wire is cut: calls end, and it is opened anew */
};

struct links_config {
    const struct identity *identity; /* borrowed; not changed while links are */
    struct mailbox *mailbox;
    /* A link broke or could not be opened: gossip should look at that node. */
    void (*down)(void *user, const struct node_id *id);
    void *user;
    const struct transport_dialer *dialer; /* not NULL: placement links, which never call `down` */
};

/* Runs on the loop's thread. `reply` is finished by the caller of it. */
typedef void links_done(void *user, uint64_t context, struct rpc_reply *reply);

struct links *links_create(const struct links_config *config);
/* Cuts every link; calls under way end first. Then wait for links_idle before links_destroy. */
void links_close(struct links *l);
bool links_idle(const struct links *l);
void links_destroy(struct links *l);

/* The directory changed: addresses are taken over, links to members that are gone are cut. */
void links_update(struct links *l, const struct directory *d);
/* Allows calls to a node that the directory does not list, until the next update. */
void links_add_unlisted(struct links *l, const struct directory *d, const struct gossip_member *m);
/* Opens a link if there is none, so that it is there when it is needed. */
void links_want(struct links *l, const struct node_id *id, int64_t now_ms);
/* There is a link now. */
bool links_open(struct links *l, const struct node_id *id);
/* Why every attempt to open a link to this living node has failed for a while; NULL: it has not.
 * Borrowed until the next letter. Also tries such a link again, so that the answer stays current.
 */
const char *links_fault(struct links *l, const struct node_id *id, int64_t now_ms);
/* FLY_OK: `done` will run once. UNAVAILABLE: not connected now; RESOURCE_EXHAUSTED: too many calls;
 * DEADLINE_EXCEEDED: its parent's (options->parent) has passed: nothing left this process. */
enum fly_status links_call(struct links *l, const struct node_id *id,
                           const struct rpc_method *method, const ProtobufCMessage *request,
                           const struct rpc_call_options *options, int64_t now_ms, links_done *done,
                           void *user, uint64_t context);
/* A stream to another node; its user's memory. */
struct links_stream {
    struct fly_list link;
    struct rpc_stream *stream; /* NULL: closed, or its link broke */
    /* As rpc_stream_watch has it; also when the link broke. */
    void (*changed)(void *user);
    void *user;
};
/* The last two members are set, and all else is zero. False: not connected now. */
bool links_stream_open(struct links *l, const struct node_id *id, const struct rpc_method *method,
                       const struct rpc_call_options *options, struct links_stream *s);
/* One that is closed is fine. */
void links_stream_close(struct links_stream *s);
/* Shows a user's token (peer_token_hash) to a node, unless it was on this connection; the calls
 * behind it name its hash. False: not connected. */
bool links_present(struct links *l, const struct node_id *id, const char *token,
                   const uint8_t hash[static TOKEN_HASH_SIZE], int64_t now_ms);
/* Letters MAIL_LINK and MAIL_REPLY of the mailbox, for any set of links. */
void links_deliver(enum mail_kind kind, void *what, int64_t now_ms);

#endif
