// What it costs a hit from the page cache to check its body: a bare server that sends 64 KiB of a file of 256 MiB, in one of several ways.
//   none        sendfile, which may wait for the device
//   head-none   the same with the head in a packet of its own, so that the client wakes meanwhile: what nginx does
//   resident    mincore first, so that it would not wait; no checksum
//   copy        read and checked, then sendfile
//   copy-write  read and checked, and sent from that copy
//   map         mincore, the mapped pages checked, then sendfile
//   head-map    the same with the head sent before the check
//   hold-back   all but the last page sent unchecked, that one behind the check
//   copy-head   as copy, with the head in a packet of its own
//   copy-page   and with it what lies before the first whole page: what Tidegate does
//   halves      the first half read, checked and sent with the head, then the second
//
//   cc -O2 bench/disk-checks.c -o disk-checks && cc -O2 bench/pace.c -o pace && head -c 256M /dev/urandom > noise
//   taskset -c 1 ./disk-checks noise 19100 &                        # a port for each way, in the order above
//   taskset -c 0 ./pace 3000 30 '/{4096}' '' $(seq 19100 19110)     # its lines `port …` have the medians
#define _GNU_SOURCE
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/uio.h>
#include <unistd.h>

enum way { none, head_none, resident, copy, copy_write, map, head_map, hold_back, copy_head, copy_page, halves, ways };
// A body begins anywhere in a page, as one in a database does.
enum { page = 4096, body = 65536, bodies = 4095, skew = 1000, listens = 1 << 8 };

static const char head[] = "HTTP/1.1 200 OK\r\nContent-Length: 65536\r\n\r\n";
static int file;
static char *mapped;
static uint64_t copied[body / 8];
static volatile uint64_t sum;

// As dear as the cache's on a processor without VAES: folded products, four side by side.
static void check(const uint64_t *words, int bytes) {
  uint64_t lanes[4] = {1, 2, 3, 4};
  for (int i = 0; i < bytes / 32; i += 2) {
#pragma GCC unroll 4
    for (int lane = 0; lane < 4; lane++) {
      const uint64_t *at = words + lane * (bytes / 32) + i;
      __uint128_t product = (__uint128_t)(at[0] ^ 5) * (at[1] ^ lanes[lane]);
      lanes[lane] = (uint64_t)(product >> 64) ^ (uint64_t)product;
    }
  }
  sum = lanes[0] ^ lanes[1] ^ lanes[2] ^ lanes[3];
}

static void check_copy(off_t at, int bytes) {
  if (pread(file, copied, bytes, at) != bytes) abort();
  check(copied, bytes);
}

static void send_head_with(int client, int bytes, int flags) {
  struct iovec parts[] = {{(void *)head, sizeof head - 1}, {copied, bytes}};
  sendmsg(client, &(struct msghdr){.msg_iov = parts, .msg_iovlen = 2}, flags);
}

// The ways in which something that is checked leaves before the rest.
static void answer_in_two(int client, enum way way, off_t at) {
  int led = way == copy_head ? 0 : page - skew, first = way == halves ? body / 2 + led : body;
  check_copy(at, first);
  send_head_with(client, led, way == halves ? MSG_MORE : 0);
  sendfile(client, file, &(off_t){at + led}, first - led);
  if (way != halves) return;
  check_copy(at + first, body - first);
  sendfile(client, file, &(off_t){at + first}, body - first);
}

static void answer(int client, enum way way, off_t at) {
  if (way >= copy_head) return answer_in_two(client, way, at);
  unsigned char pages[body / page + 1];
  int is_mapped = way == map || way == head_map, is_early = way == head_none || way == head_map;
  for (int i = 0; is_mapped && i <= body; i += page) __builtin_prefetch(mapped + at + i);
  if (is_mapped || way == resident || way == hold_back) mincore(mapped + at - skew, body + skew, pages);
  if (way == copy || way == copy_write) check_copy(at, body);
  if (way == copy_write) return send_head_with(client, body, 0);
  if (is_early) send(client, head, sizeof head - 1, 0);
  if (is_mapped) check((uint64_t *)(mapped + at), body);
  if (!is_early) send(client, head, sizeof head - 1, MSG_MORE);
  sendfile(client, file, &(off_t){at}, way == hold_back ? body - page : body);
  if (way != hold_back) return;
  check_copy(at, body);
  send(client, (char *)copied + body - page, page, 0);
}

static void watch(int poll, int socket, int kind) {
  epoll_ctl(poll, EPOLL_CTL_ADD, socket, &(struct epoll_event){.events = EPOLLIN, .data.u64 = (uint64_t)kind << 32 | socket});
}

int main(int argc, char **argv) {
  if (argc != 3 || (file = open(argv[1], O_RDONLY)) < 0) { fprintf(stderr, "disk-checks FILE PORT\n"); return 2; }
  mapped = mmap(0, (size_t)(bodies + 1) * body, PROT_READ, MAP_SHARED | MAP_POPULATE, file, 0);
  int poll = epoll_create1(0), on = 1;
  for (int way = 0; way < ways; way++) {
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in where = {.sin_family = AF_INET, .sin_port = htons(atoi(argv[2]) + way), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    setsockopt(listener, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    setsockopt(listener, IPPROTO_TCP, TCP_CONGESTION, "reno", 4);
    if (bind(listener, (struct sockaddr *)&where, sizeof where) || listen(listener, 128)) { perror("listen"); return 1; }
    watch(poll, listener, listens | way);
  }
  for (struct epoll_event event;;) {
    if (epoll_wait(poll, &event, 1, -1) < 1) continue;
    int socket = (int)event.data.u64, kind = (int)(event.data.u64 >> 32);
    char request[1024] = {0};
    if (kind & listens) watch(poll, accept(socket, 0, 0), kind & ~listens);
    else if (recv(socket, request, sizeof request - 1, 0) < 1) close(socket);
    else answer(socket, kind, (off_t)(strtoul(request + sizeof "GET /" - 1, 0, 10) % bodies) * body + skew);
  }
}
