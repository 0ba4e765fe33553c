/*
 * curl - sends a node's request to a webhook. The URL may contain a secret, so curl reads it from
 * stdin. It needs no temporary directory, and therefore also works on a full disk.
 */
#ifndef FLY_CLIENT_WORKER_CURL_H
#define FLY_CLIENT_WORKER_CURL_H

#include "proto/worker/order.h"

/* A configuration file for curl. The caller frees it. */
char *worker_curl_config(const Fly__Worker__Webhook *webhook);
/* Returns, with an exit code, only if curl cannot run. */
int worker_curl(const Fly__Worker__Webhook *webhook);

#endif
