package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestLogCommandsReportWhatOnlyTheJournalKnowsToBeMissing(t *testing.T) {
	for want, remove := range map[string]func(log string) error{
		"the directory is missing": os.RemoveAll,
		"the log ends before them": func(log string) error { return os.Truncate(filepath.Join(log, "00000000000000000001"), 255) },
	} {
		t.Run(want, func(t *testing.T) {
			data, log := writeLog(t)
			if err := remove(log); err != nil {
				t.Fatal(err)
			}
			for _, dir := range []string{data, log} {
				checkLogCommand(t, "verify", dir, true, want, "entries up to 3 were durable")
				checkLogCommand(t, "dump", dir, true, want)
				checkLogCommand(t, "repair", dir, true, "a repair drops entries", "any number of further records", "1 of 1 log damaged")
			}
			checkLogCommand(t, "repair --apply", data, false, "dropped entries")
			checkLogCommand(t, "verify", data, false, "3 entries", ", whole\n")
		})
	}
}

func TestLogThatIsBeingRemovedIsNotMissing(t *testing.T) {
	data, log := writeLog(t)
	if err := os.Rename(log, filepath.Join(data, "trash", filepath.Base(log)+" 0")); err != nil {
		t.Fatal(err)
	}
	checkLogCommand(t, "verify", data, false)
	checkLogCommand(t, "repair --apply", data, false, "0 of 0 logs damaged")
}

func TestVerifyTellsATornWriteFromCorruption(t *testing.T) {
	data, log := writeLog(t)
	f, err := os.OpenFile(filepath.Join(log, "00000000000000000001"), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteString("the beginning of an entry"); err != nil {
		t.Fatal(err)
	}
	checkLogCommand(t, "verify", data, true, "from index 4 on", "a torn write, at which the next start cuts the log")
	if err := flipByte(f.Name()); err != nil {
		t.Fatal(err)
	}
	if got := runShell(t, nil, "", "log", "verify", data); strings.Contains(got, "torn") {
		t.Errorf("a flipped bit in a durable entry: got %s, want no torn write", got)
	}
}

func TestLogCommandsNameAMissingFileOfTheDataDirectory(t *testing.T) {
	for file, want := range map[string]string{"commitlog": "commitlog does not exist", "format": "is missing", "journal": "journal"} {
		data, _ := afterPowerLoss(t)
		if err := os.Remove(filepath.Join(data, file)); err != nil {
			t.Fatal(err)
		}
		checkLogCommand(t, "verify", data, true, want)
		checkLogCommand(t, "repair", data, true, want)
	}
}

func TestWrongPathIsNoCorruption(t *testing.T) {
	data, _ := writeLog(t)
	for _, path := range []string{"nosuch", "partitions", "partitions/nosuch", "journal"} {
		for _, command := range []string{"verify", "dump", "repair"} {
			got := runShell(t, nil, "", "log", command, filepath.Join(data, path))
			if !strings.Contains(got, "give a data directory") || strings.Contains(got, "DAMAGED") {
				t.Errorf("log %s %s: got %s, want advice on the path", command, path, got)
			}
		}
	}
}
