package serve

import "testing"

func TestSuperUsersAreAKafkaConfig(t *testing.T) {
	s, err := resolved(t, []string{"--super-users", "ann; User:CN=bob,O=x"}, nil, "")
	if got, want := s.kafkaConfig["super.users"], "User:ann;User:CN=bob,O=x"; err != nil || got != want {
		t.Errorf("super.users is %q, %v; want %q", got, err, want)
	}
	if _, err := resolved(t, []string{"--super-users", "ann", "--set", "super.users=User:bob"}, nil, ""); err == nil {
		t.Error("two different lists of super users are accepted")
	}
	for _, list := range []string{"ann;Group:ops", "*", "user:ann"} {
		if _, err := resolved(t, []string{"--super-users", list}, nil, ""); err == nil {
			t.Errorf("--super-users %s: got no error, want one for the name that no client can have", list)
		}
	}
	for _, list := range []string{"ann,bob", "User:ann,User:bob"} {
		if _, err := resolved(t, []string{"--super-users", list}, nil, ""); err == nil {
			t.Errorf("--super-users %s is accepted: it makes neither of the two a super user", list)
		}
	}
}
