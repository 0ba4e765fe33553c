/*
 * process_key - identifies one process of one release among the VMs of an app, in 32 bits.
 *
 * Events are too small for a VM's labels, so they carry this key instead. Pure.
 */
#ifndef FLY_PROTO_MODEL_PORTS_PROCESS_KEY_H
#define FLY_PROTO_MODEL_PORTS_PROCESS_KEY_H

#include <stdint.h>

/* Never 0. */
uint32_t process_key_of(uint32_t release, const char *digest);
/* The key of a VM with these labels; 0: the VM is not a replica. */
uint32_t process_key(const char *labels);

#endif
