package console

import (
	"context"
	"errors"
	"net/http"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/rights"
)

var userRoutes = []route{
	{"GET access/users", listUsers},
	{"POST access/users", addUser},
	{"PUT access/users/{name}", changePassword},
	{"DELETE access/users/{name}", deleteUser},
}

// User is somebody who can log in with a password.
type User struct {
	Name       string   `json:"name"`
	Mechanisms []string `json:"mechanisms"`
	// Administers is set if the user may change users and rules.
	Administers bool `json:"administers"`
}

// scramIterations is how often a password is hashed. More makes each login slower for clients and nodes alike.
const scramIterations = 4096

func listUsers(q *request) (any, error) {
	admin, err := q.admin()
	if err != nil {
		return nil, err
	}
	found, err := admin.DescribeUserSCRAMs(q.Context())
	if err != nil {
		return nil, naming(rights.InspectCluster, err)
	}
	all := []User{}
	for _, u := range found.Sorted() {
		one := User{Name: u.User}
		for _, c := range u.CredInfos {
			one.Mechanisms = append(one.Mechanisms, c.Mechanism.String())
		}
		if a := q.console.o.Authority; a != nil {
			one.Administers = a.PreviewEnforced().Administers(&auth.Client{Principal: auth.User(u.User), Address: q.client.Address})
		}
		all = append(all, one)
	}
	return all, nil
}

func addUser(q *request) (any, error) {
	var user struct {
		Name     string `json:"name"`
		Password string `json:"password"`
	}
	if err := q.decode(&user); err != nil {
		return nil, err
	}
	return nil, q.setPassword(user.Name, user.Password, false)
}

func changePassword(q *request) (any, error) {
	var user struct {
		Password string `json:"password"`
	}
	if err := q.decode(&user); err != nil {
		return nil, err
	}
	return nil, q.setPassword(q.PathValue("name"), user.Password, true)
}

// setPassword gives a user a credential for each mechanism, so that every client can log in.
func (q *request) setPassword(name, password string, exists bool) error {
	if name == "" || password == "" {
		return fail(http.StatusUnprocessableEntity, "a user needs a name and a password")
	}
	admin, err := q.admin()
	if err != nil {
		return err
	}
	known, err := describeUser(q.Context(), admin, name)
	switch {
	case err != nil:
		return err
	case !exists && len(known.CredInfos) > 0:
		return fail(http.StatusConflict, "there is a user %s already", name)
	case exists && len(known.CredInfos) == 0:
		return noUser(name)
	}
	for _, m := range []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512} {
		credential := []kadm.UpsertSCRAM{{User: name, Mechanism: m, Iterations: scramIterations, Password: password}}
		if err := alterUser(q.Context(), admin, name, nil, credential); err != nil {
			return err
		}
	}
	return nil
}

func noUser(name string) error {
	return fail(http.StatusNotFound, "there is no user %s with a password", name)
}

// deleteUser deletes the passwords of a user. Rules and quotas stay.
func deleteUser(q *request) (any, error) {
	admin, err := q.admin()
	if err != nil {
		return nil, err
	}
	name := q.PathValue("name")
	user, err := describeUser(q.Context(), admin, name)
	if err == nil && len(user.CredInfos) == 0 {
		err = noUser(name)
	}
	if err != nil {
		return nil, err
	}
	for _, c := range user.CredInfos {
		if err := alterUser(q.Context(), admin, name, []kadm.DeleteSCRAM{{User: name, Mechanism: c.Mechanism}}, nil); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// describeUser returns a user without credentials if there is none with this name.
func describeUser(ctx context.Context, admin *kadm.Client, name string) (kadm.DescribedUserSCRAM, error) {
	users, err := admin.DescribeUserSCRAMs(ctx, name)
	user := users[name]
	if err != nil {
		return user, naming(rights.InspectCluster, err)
	}
	if !errors.Is(user.Err, kerr.ResourceNotFound) {
		err = adminErr("looking up user "+name, user.Err, user.ErrMessage)
	}
	return user, err
}

// alterUser changes one credential of a user, which is all that a request of Kafka's protocol can do.
func alterUser(ctx context.Context, admin *kadm.Client, name string, remove []kadm.DeleteSCRAM, set []kadm.UpsertSCRAM) error {
	answers, err := admin.AlterUserSCRAMs(ctx, remove, set)
	if err != nil {
		return err
	}
	return adminErr("changing user "+name, answers[name].Err, answers[name].ErrMessage)
}
