/*
 * credential - the worker of Credentials.Set. It completes a deploy key, checks the credential
 * against its server, and stores it on a key holder.
 */
#ifndef FLY_CLIENT_WORKER_CREDENTIAL_H
#define FLY_CLIENT_WORKER_CREDENTIAL_H

#include "fly/v1/credentials.pb-c.h"

/* Prints the result as proto/worker/order.proto describes, and returns the exit code. */
int worker_set_credential(const Fly__V1__SetCredentialRequest *request);

#endif
