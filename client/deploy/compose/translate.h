/*
 * translate - gives each service of a Compose project its workload. It calls no cluster and reads
 * no image, and looks only at the type of local files.
 */
#ifndef FLY_CLIENT_DEPLOY_COMPOSE_TRANSLATE_H
#define FLY_CLIENT_DEPLOY_COMPOSE_TRANSLATE_H

#include "client/deploy/compose/stack.h"

/* Replaces the findings and the workloads. Call it again after the services' images or the stack's
 * inputs have changed. A workload lacks its command and image until service->image is set. */
void stack_translate(struct stack *stack);

#endif
