/* stop_signal - the signal that stops a program that is process 1. Shell: reads the variables. */
#ifndef FLY_NODE_RUNTIME_KEEPER_OCI_STOP_SIGNAL_H
#define FLY_NODE_RUNTIME_KEEPER_OCI_STOP_SIGNAL_H

#include "node/runtime/keeper/base/vm.h"

/* The user's choice, else the image's, else SIGTERM, as flyinit decides for other programs. */
int stop_signal_of(const struct vm *vm);

#endif
