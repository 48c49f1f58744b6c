// The calls and entries of io_uring, whose C forms are made of unions. No logic.
#ifndef TIDEGATE_RING_H
#define TIDEGATE_RING_H
#include <linux/io_uring.h>

#include "shim.h"

// What the headers of Linux 5.15 lack; there these names begin with IORING, IOSQE and io_uring.
enum {
  TG_SETUP_SUBMIT_ALL = 1 << 7,
  TG_SETUP_SINGLE_ISSUER = 1 << 12,
  TG_SETUP_DEFER_TASKRUN = 1 << 13,
  TG_FEAT_NO_IOWAIT = 1 << 17,
  TG_ENTER_NO_IOWAIT = 1 << 7,
  TG_REGISTER_PBUF_RING = 22,
  TG_RECV_MULTISHOT = 1 << 1,
  TG_CQE_SKIP_SUCCESS = 1 << 6,
};
/// A place in a list of buffers; the first also holds the list's tail.
struct tg_buf {
  uint64_t address;
  uint32_t count;
  uint16_t number, tail;
};
struct tg_buf_reg {
  uint64_t list;
  uint32_t length;
  uint16_t group, flags;
  uint64_t reserved[3];
};

static inline int tg_ring_setup(unsigned entries, struct io_uring_params *layout) {
  layout->flags = TG_SETUP_SINGLE_ISSUER | TG_SETUP_DEFER_TASKRUN | TG_SETUP_SUBMIT_ALL;
  return (int)syscall(SYS_io_uring_setup, entries, layout);
}
/// Where the kernel's `features` allow it (Linux 6.15), the wait is accounted as idle and not as one for a disk.
static inline int tg_ring_enter(int ring, unsigned features, unsigned requests, unsigned awaited) {
  unsigned flags = IORING_ENTER_GETEVENTS | (features & TG_FEAT_NO_IOWAIT ? TG_ENTER_NO_IOWAIT : 0);
  return (int)tg_call(SYS_io_uring_enter, ring, requests, awaited, flags);
}

/// Names the list, of `length` places and on a page of its own, from which receives take their buffers.
static inline int tg_ring_provide(int ring, void *list, unsigned length) {
  struct tg_buf_reg named = {.list = (uintptr_t)list, .length = length};
  return (int)syscall(SYS_io_uring_register, ring, TG_REGISTER_PBUF_RING, &named, 1);
}
/// Adds a buffer to that list.
static inline void tg_ring_spare(struct tg_buf *list, unsigned length, void *bytes, unsigned count, uint16_t number) {
  struct tg_buf *place = list + list->tail++ % length;
  place->address = (uintptr_t)bytes;
  place->count = count;
  place->number = number;
}

static inline void tg_ring_entry(struct io_uring_sqe *entry, uint8_t operation, int fd, uint64_t tag) {
  memset(entry, 0, sizeof *entry);
  entry->opcode = operation;
  entry->fd = fd;
  entry->user_data = tag;
}
static inline void tg_ring_receive(struct io_uring_sqe *entry, int fd, uint64_t tag) {
  tg_ring_entry(entry, IORING_OP_RECV, fd, tag);
  entry->flags = IOSQE_BUFFER_SELECT;
  entry->ioprio = TG_RECV_MULTISHOT;
}
static inline void tg_ring_send(struct io_uring_sqe *entry, int fd, const void *bytes, unsigned count, uint64_t tag) {
  tg_ring_entry(entry, IORING_OP_SEND, fd, tag);
  entry->addr = (uintptr_t)bytes;
  entry->len = count;
  entry->msg_flags = MSG_DONTWAIT | MSG_NOSIGNAL;
}
static inline void tg_ring_poll(struct io_uring_sqe *entry, int fd, uint64_t tag) {
  tg_ring_entry(entry, IORING_OP_POLL_ADD, fd, tag);
  entry->poll_events = EPOLLIN;
}
static inline void tg_ring_cancel(struct io_uring_sqe *entry, uint64_t target, uint64_t tag) {
  tg_ring_entry(entry, IORING_OP_ASYNC_CANCEL, -1, tag);
  entry->flags = TG_CQE_SKIP_SUCCESS;
  entry->addr = target;
}

#endif
