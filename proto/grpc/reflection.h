/*
 * reflection - answers the queries of gRPC's server reflection protocol from the descriptors that
 * are compiled into services. Any thread.
 */
#ifndef FLY_GRPC_REFLECTION_H
#define FLY_GRPC_REFLECTION_H

#include <stddef.h>

#include "grpc/standard.pb-c.h"
#include "proto/rpc/method.h"

struct grpc_reflection;

/* Describes `services`, which are borrowed, and grpc.health.v1.Health. */
struct grpc_reflection *grpc_reflection_create(const struct rpc_service *services, size_t count);
void grpc_reflection_destroy(struct grpc_reflection *reflection);

/* Calls `send` once, with an answer that is valid only during that call. */
void grpc_reflection_answer(struct grpc_reflection *reflection, const Fly__Grpc__Query *query,
                            void (*send)(void *user, const ProtobufCMessage *answer), void *user);

#endif
