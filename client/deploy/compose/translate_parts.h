/* translate_parts - the steps of stack_translate. Each adds to workloads and to the findings. */
#ifndef FLY_CLIENT_DEPLOY_COMPOSE_TRANSLATE_PARTS_H
#define FLY_CLIENT_DEPLOY_COMPOSE_TRANSLATE_PARTS_H

#include "client/deploy/compose/stack.h"

/* Command, environment, user, health check and how the service stops. */
void translate_program(struct stack_service *service);
/* Workload.container, with the host paths and tmpfs mounts of service->mounts. */
void translate_container(struct stack_service *service);
/* Workload.service and the restart policy. */
void translate_service(struct stack_service *service);
/* A part of that step. Returns whether the service uses the network of another one. */
bool translate_sharing(const struct stack_service *service, Fly__V1__Service *out);
/* Volumes and file mounts, once every service has its `mounts`. */
void translate_mounts(struct stack_service *service);
/* Publishes the ports of all services. Returns the service that gets the app's address. */
struct stack_service *translate_ports(struct stack *stack);

#endif
