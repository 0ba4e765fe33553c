#include "client/source/credentials/stored.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "client/lib/config/settings.h"
#include "client/source/credentials/capture.h"
#include "fly/v1/credential_nodes.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

#define PASS_VARIABLE "FLYRPC_WORKER_PASS_FD"

enum { PASS_MAX = 512, CALL_MS = 20000, PAUSE_MS = 200 };

struct connection {
    struct settings settings;
    char ca[SETTINGS_CA_MAX];
    struct session session;
    Fly__V1__WorkerPass *pass;
};

/* The last answer: a pull runs skopeo several times. */
static struct rpc_reply lent;
static char *lent_address;
static char problem[RPC_TEXT_SIZE];

void stored_take_pass(const Fly__V1__WorkerPass *pass)
{
    uint8_t bytes[PASS_MAX];
    char number[16];

    if (pass != NULL && fly__v1__worker_pass__get_packed_size(pass) <= sizeof bytes) {
        const size_t size = fly__v1__worker_pass__pack(pass, bytes);
        const int fd = memfd_create("pass", 0);
        FLY_CHECK(fd >= 0 && pwrite(fd, bytes, size, 0) == (ssize_t)size);
        (void)snprintf(number, sizeof number, "%d", fd);
        FLY_CHECK(setenv(PASS_VARIABLE, number, 1) == 0);
    }
}

bool stored_available(void)
{
    return getenv(PASS_VARIABLE) != NULL;
}

static Fly__V1__WorkerPass *read_pass(void)
{
    const char *number = getenv(PASS_VARIABLE);
    uint8_t bytes[PASS_MAX];
    const ssize_t size =
        number != NULL ? pread((int)strtol(number, NULL, 10), bytes, sizeof bytes, 0) : 0;

    return size > 0 ? fly__v1__worker_pass__unpack(NULL, (size_t)size, bytes) : NULL;
}

/* NULL: `failure` says why. */
static struct connection *connect_edge(struct failure *failure)
{
    static const struct settings no_flags;
    struct connection *c = calloc(1, sizeof *c);
    struct fly_error error;

    FLY_CHECK(c != NULL);
    if (settings_resolve(&no_flags, &c->settings, &error) != FLY_OK ||
        (c->settings.ca[0] != '\0' && settings_read_ca(c->settings.ca, c->ca, &error) != FLY_OK)) {
        (void)failure_set(failure, error.status, error.text);
        free(c);
        return NULL;
    }
    session_init(&c->session, c->settings.addr, c->settings.token);
    c->session.ca_pem = c->ca[0] != '\0' ? c->ca : NULL;
    c->pass = read_pass();
    return c;
}

static void disconnect(struct connection *c)
{
    session_fini(&c->session);
    if (c->pass != NULL) {
        fly__v1__worker_pass__free_unpacked(c->pass, NULL);
    }
    free(c);
}

/* Does not wait for a key holder that is down, because public sources need none. */
static enum fly_status ask(const char *address, struct failure *failure)
{
    Fly__V1__LendCredentialsRequest request = FLY__V1__LEND_CREDENTIALS_REQUEST__INIT;
    const int64_t until_ms = fly_clock_boot_ms() + CALL_MS;
    struct connection *c = connect_edge(failure);
    enum fly_status status = FLY_OK;

    if (c == NULL) {
        return failure->status;
    }
    request.pass = c->pass;
    request.address = (char *)(uintptr_t)address;
    do {
        rpc_reply_fini(&lent);
        failure_fini(failure);
        status = session_call(&c->session, &rpc_credential_nodes_lend, &request.base, CALL_MS,
                              &lent, failure);
    } while (status != FLY_OK &&
             (failure->reason == FLY__V1__REASON__REASON_BUSY ||
              failure->reason == FLY__V1__REASON__REASON_RATE) &&
             fly_clock_boot_ms() < until_ms && session_pause(PAUSE_MS));
    disconnect(c);
    return status;
}

const Fly__V1__CredentialRecord *stored_lend(const char *address)
{
    struct failure failure = {0};

    if (stored_available() && (lent_address == NULL || strcmp(lent_address, address) != 0)) {
        free(lent_address);
        lent_address = strdup(address);
        const enum fly_status status = ask(address, &failure);
        (void)fly_copy_string(problem, sizeof problem, status != FLY_OK ? failure.message : "");
        failure_fini(&failure);
    }
    return (const Fly__V1__CredentialRecord *)lent.message;
}

const char *stored_problem(void)
{
    return problem;
}

void stored_scrub(char *text)
{
    const Fly__V1__CredentialRecord *record = (const Fly__V1__CredentialRecord *)lent.message;

    for (size_t i = 0; record != NULL && i < record->n_entries; i++) {
        capture_scrub(text, record->entries[i]->secret);
    }
}

enum fly_status stored_put(Fly__V1__CredentialEntry *entry, struct rpc_reply *reply,
                           struct failure *failure)
{
    Fly__V1__StoreCredentialRequest request = FLY__V1__STORE_CREDENTIAL_REQUEST__INIT;
    struct connection *c = connect_edge(failure);

    if (c == NULL) {
        return failure->status;
    }
    request.pass = c->pass;
    request.entry = entry;
    const enum fly_status status = session_call_again(&c->session, &rpc_credential_nodes_store,
                                                      &request.base, CALL_MS, reply, failure);
    disconnect(c);
    return status;
}
