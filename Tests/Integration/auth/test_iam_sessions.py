"""Temporary credentials end with their user or role, also if its name is used again."""
import unittest

from support.harness import ROOT, Gateway, configuration
from support.signing import send
from test_iam_users import HOST, ROUTES, credentials, post

INVOKER = {"policies": ["AmazonAPIGatewayInvokeFullAccess"]}


class Sessions(unittest.TestCase):
    def setUp(self):
        self.gateway = self.enterContext(Gateway(configuration(1, routes=ROUTES, iam={"users": {"filed": INVOKER, "kept": INVOKER}})))

    def session(self, **principal):
        issued = credentials(post(self.gateway, "/iam/sessions/create", **principal))
        self.assertEqual(self.statuses(issued), [200])
        return issued

    def statuses(self, *sessions):
        return [send(self.gateway, HOST, "/x", session).status for session in sessions]

    def configure(self, *users):
        self.gateway.write({**self.gateway.config, "iam": {"users": dict.fromkeys(users, INVOKER)}})

    def test_users_and_roles_of_the_admin_api(self):
        ended, current = [], []
        for principal in ({"user": "ann"}, {"role": "reports"}):
            post(self.gateway, "/iam/put", **principal, **INVOKER)
            ended.append(self.session(**principal))
            post(self.gateway, "/iam/delete", **principal)
            post(self.gateway, "/iam/put", **principal, **INVOKER)
            current.append(self.session(**principal))
            post(self.gateway, "/iam/put", **principal, **INVOKER, tags={"changed": "yes"})
        self.assertEqual(self.statuses(*ended, *current), [403, 403, 200, 200])
        self.gateway.stop()
        # The records alone are enough, as on a node that has missed the removal.
        (self.gateway.folder / "var/iam-names").unlink()
        self.gateway.start()
        self.assertEqual(self.statuses(*ended, *current), [403, 403, 200, 200])

    def test_users_of_the_configuration(self):
        kept, first = self.session(user="kept"), self.session(user="filed")
        for users in (["kept"], ["kept", "filed"]):
            self.configure(*users)
            post(self.gateway, "/reload")
        second = self.session(user="filed")
        self.assertEqual(self.statuses(kept, first), [200, 403])
        for users in (["kept"], ["kept", "filed"]):
            self.gateway.stop()
            self.configure(*users)
            self.gateway.start()
        self.assertEqual(self.statuses(kept, first, second, self.session(user="filed")), [200, 403, 403, 200])

    def test_the_first_format_of_the_names_is_read(self):
        sessions = self.session(user="kept"), self.session(user="filed")
        self.gateway.stop()
        (self.gateway.folder / "var/iam-names").write_bytes((ROOT / "Tests/Vectors/formats/iam-names-1").read_bytes())
        self.gateway.start()
        self.assertEqual(self.statuses(*sessions), [200, 403])


if __name__ == "__main__":
    unittest.main()
