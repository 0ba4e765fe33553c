/* parts - the state that the files about stored credentials share. */
#ifndef FLY_NODE_AUTH_CREDENTIALS_PARTS_H
#define FLY_NODE_AUTH_CREDENTIALS_PARTS_H

#include "node/auth/core/credential_record.h"
#include "node/auth/holder_exchange.h"
#include "node/server/worker.h"

enum { CREDENTIAL_DIGEST_SIZE = 32, CREDENTIAL_WAITERS_MAX = 32, CREDENTIAL_SETS_MAX = 8 };

/* What this node knows about another key holder's copy. */
struct credential_holder {
    uint8_t digest[CREDENTIAL_DIGEST_SIZE]; /* in its latest reply */
    bool heard;
    int64_t awaited_until_ms; /* of its first reply; 0: it has not been called */
    bool sent_record;         /* in the latest request */
    uint64_t sent_version;
    uint64_t saved_version; /* of this node's record, which the holder has on its disk */
};

/* A call whose change is on its way to the disks. */
struct credential_waiter {
    uint64_t cookie; /* in front.served; 0: free */
    uint64_t version;
    int64_t until_ms;
    Fly__V1__Credential *credential;
};

/* A call of Credentials.Set, whose worker runs on this edge. */
struct credential_set {
    uint64_t cookie; /* in front.served; 0: free */
    char subject[TOKEN_SUBJECT_SIZE];
    int64_t until_ms;
    struct deploy_worker worker;
    struct deploy_output output;
};

struct credentials {
    struct front *f;
    bool awake; /* the node has had a turn since it knows the cluster */
    int64_t due_ms;
    int64_t look_ms;

    Fly__V1__CredentialRecord *record;
    uint8_t digest[CREDENTIAL_DIGEST_SIZE];
    uint64_t version;      /* counts the changes of the record since the node started */
    uint64_t book_version; /* of the revocations that the record reflects */
    struct late_file *file;
    struct holder_exchange exchange;
    struct credential_holder holders[HOLDERS_MAX];
    struct credential_waiter waiters[CREDENTIAL_WAITERS_MAX];
    size_t waiter_count;

    struct credential_set sets[CREDENTIAL_SETS_MAX];
    size_t set_count;
};

/* record.c */
void credentials_open(struct credentials *c);
void credentials_close(struct credentials *c);
/* Applies revocations, calls other holders and answers waiters. Returns when it is due again. */
int64_t credentials_record_turn(struct credentials *c, int64_t now_ms);
/* False: refused here, because another holder may have changes that this node lacks. */
bool credentials_are_current(struct credentials *c, const struct front_request *in);
/* Merges the entry, and answers the call once the disks have it. False: refused here. */
bool credentials_commit(struct credentials *c, const struct front_request *in,
                        Fly__V1__CredentialEntry *entry);
front_handler credentials_serve_exchange;

/* set.c */
front_handler credentials_serve_set;
void credentials_poll_sets(struct credentials *c, int64_t now_ms);
void credentials_abandon_sets(struct credentials *c);

/* methods.c. Like credentials_commit, within the limits of the record. */
void credentials_add(struct front *f, const struct front_request *in,
                     Fly__V1__Credential *credential, char *secret);

extern const struct front_method credential_methods[], ssh_key_methods[];
extern const struct feature credentials_feature;

static inline struct credentials *credentials_of(const struct front *f)
{
    return feature_state(f, &credentials_feature);
}

#endif
