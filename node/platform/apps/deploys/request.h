/*
 * request - checks a StartDeployRequest before a worker gets it.
 */
#ifndef FLY_NODE_APPS_DEPLOYS_REQUEST_H
#define FLY_NODE_APPS_DEPLOYS_REQUEST_H

#include "fly/v1/deploys.pb-c.h"
#include "proto/base/status.h"

enum { DEPLOY_ARCHIVE_MAX = 256 << 20 };

/* INVALID_ARGUMENT names the field, and never quotes the value of a variable. */
enum fly_status deploy_request_check(const Fly__V1__StartDeployRequest *q, struct fly_error *error);
/* The caller needs all of these scopes. */
uint32_t deploy_request_scopes(const Fly__V1__StartDeployRequest *q);

#endif
