package auth

import (
	"maps"
	"strings"
	"testing"
)

func TestJAASOptionsAreReadAsJavaReadsThem(t *testing.T) {
	for text, want := range map[string]map[string]string{
		`M required username="ann" password="p; =#1";`:      {"username": "ann", "password": "p; =#1"},
		"M required\n\tusername=ann\n\tpassword='a\"b' ;\n": {"username": "ann", "password": `a"b`},
		`M required password="a\"b\\c" empty="";`:           {"password": `a"b\c`, "empty": ""},
		`M required;`: {},
		`M required username = "ann"password= 'x' ; // new`:            {"username": "ann", "password": "x"},
		"/* a; \"b */ M/**/required// it's\nusername/**/=/**/ann;/**/": {"username": "ann"},
		`M required password="//a/*b*/\t\101\q";`:                      {"password": "//a/*b*/\tAq"},
		`M required a=1234 b=//x=# user_c/d@e=f g=;`:                   {"a": "1234", "b": "//x=#", "user_c/d@e": "f", "g": ""},
	} {
		got, err := ParseJAAS(text)
		if err != nil || got.Class != "M" || !maps.Equal(got.Options, want) {
			t.Errorf("%s: got %+v, %v, want options %v", text, got, err, want)
		}
	}
}

func TestJAASThatOnlyTroupeAcceptsKeepsItsMeaning(t *testing.T) {
	for text, want := range map[string]map[string]string{
		`M username="ann" user_ann="x";`:          {"username": "ann", "user_ann": "x"},
		`M required username= password="x";`:      {"username": "", "password": "x"},
		`M required password=a"b c"d other=e'f';`: {"password": "ab cd", "other": "ef"},
		`M required password='it'"'"s;`:           {"password": "it's"},
		`M required password=/*x a=/**/;`:         {"password": "/*x", "a": "/**/"},
		`M required user_"a b"=x password = y==;`: {"user_a b": "x", "password": "y=="},
	} {
		got, err := ParseJAAS(text)
		if err != nil || got.Class != "M" || !maps.Equal(got.Options, want) {
			t.Errorf("%s: got %+v, %v, want options %v", text, got, err, want)
		}
	}
}

func TestInvalidJAASIsRefusedWithoutItsSecrets(t *testing.T) {
	for text, want := range map[string]string{
		``:                                             "must end with a semicolon",
		`M required password="hunter2"`:                "must end with a semicolon",
		`M required password="hunter2;`:                "a quote is not closed",
		`M required password hunter2;`:                 "must be NAME=VALUE",
		`username="ann" password="hunter2";`:           "want CLASS required",
		`M required a="b", password="hunter2";`:        "must be NAME=VALUE",
		`M required password="hunter2"; N required a;`: "one login module",
	} {
		_, err := ParseJAAS(text)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v, want an error that says %q without the password", text, err, want)
		}
	}
}
