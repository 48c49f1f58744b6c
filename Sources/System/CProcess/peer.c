// Looks up one TCP socket by its addresses (sock_diag(7)).
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>

#include "CProcess.h"

int64_t tg_socket_inode(uint32_t address, uint16_t port, uint16_t listener_port) {
  int link = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG);
  if (link < 0) return -1;
  struct {
    struct nlmsghdr header;
    struct inet_diag_req_v2 body;
  } request = {
      .header = {.nlmsg_len = sizeof request, .nlmsg_type = SOCK_DIAG_BY_FAMILY, .nlmsg_flags = NLM_F_REQUEST},
      .body = {.sdiag_family = AF_INET, .sdiag_protocol = IPPROTO_TCP, .idiag_states = ~0U},
  };
  request.body.id = (struct inet_diag_sockid){
      .idiag_sport = htons(port),
      .idiag_dport = htons(listener_port),
      .idiag_src = {htonl(address)},
      .idiag_dst = {htonl(INADDR_LOOPBACK)},
      .idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE},
  };
  struct {
    struct nlmsghdr header;
    struct inet_diag_msg body;
  } response;
  // The kernel queues its response before `send` returns. Attributes beyond `response` are cut off.
  ssize_t count = send(link, &request, sizeof request, 0) < 0 ? -1 : recv(link, &response, sizeof response, 0);
  close(link);
  // An error does not distinguish a missing socket from a missing kernel module.
  if (count != sizeof response || response.header.nlmsg_type != SOCK_DIAG_BY_FAMILY) return -1;
  return response.body.id.idiag_dport == htons(listener_port) ? response.body.idiag_inode : 0;
}
