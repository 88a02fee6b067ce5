package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestUpdateFeaturesRejectsUnsupportedLevels(t *testing.T) {
	_, addr := startServer(t)
	c := dial(t, addr)
	level := func(name string, level int16, kind int8) kmsg.UpdateFeaturesRequestFeatureUpdate {
		return kmsg.UpdateFeaturesRequestFeatureUpdate{Feature: name, MaxVersionLevel: level, UpgradeType: kind}
	}
	current := level("group.version", 1, 1)
	for name, tt := range map[string]struct {
		updates []kmsg.UpdateFeaturesRequestFeatureUpdate
		since   int16
		want    int16
	}{
		"the current level": {[]kmsg.UpdateFeaturesRequestFeatureUpdate{current}, 0, 0},
		"a higher level": {[]kmsg.UpdateFeaturesRequestFeatureUpdate{level("group.version", 2, 1)}, 0,
			kerr.InvalidUpdateVersion.Code},
		"a lower level": {[]kmsg.UpdateFeaturesRequestFeatureUpdate{level("group.version", 0, 2)}, 0,
			kerr.InvalidUpdateVersion.Code},
		"an unknown feature": {[]kmsg.UpdateFeaturesRequestFeatureUpdate{current, level("nothing", 1, 1)}, 0,
			kerr.InvalidUpdateVersion.Code},
		"an unknown upgrade type": {[]kmsg.UpdateFeaturesRequestFeatureUpdate{level("group.version", 1, 4)}, 1,
			kerr.InvalidUpdateVersion.Code},
	} {
		for version := tt.since; version <= 2; version++ {
			resp := roundTrip[*kmsg.UpdateFeaturesResponse](c, &kmsg.UpdateFeaturesRequest{Version: version, FeatureUpdates: tt.updates})
			results := 0
			if tt.want == 0 && version < 2 {
				results = len(tt.updates)
			}
			if resp.ErrorCode != tt.want || len(resp.Results) != results || (resp.ErrorMessage == nil) != (tt.want == 0) {
				t.Errorf("%s, v%d: got error %d (%s), %d results; want %d, %d results", name, version,
					resp.ErrorCode, messageText(resp.ErrorMessage), len(resp.Results), tt.want, results)
			}
		}
	}
}

func TestTransactionVersionCanBeLoweredAndRaised(t *testing.T) {
	env := newTestEnv(t)
	_, addr := env.startServer()
	c := dial(t, addr)
	invalid := kerr.InvalidUpdateVersion.Code
	// Clients ignore features whose epoch is not higher than one they have seen, also from a node of an earlier release.
	seenLevel, seenEpoch := int16(2), int64(3)
	for _, step := range []struct {
		name                string
		level               int16
		kind                int8
		dryRun              bool
		controller          error
		wantCode, wantLevel int16
	}{
		{"a controller that rejects it", 1, safeDowngrade, false, kerr.PolicyViolation, kerr.PolicyViolation.Code, 2},
		{"an upgrade to a lower level", 1, upgrade, false, nil, invalid, 2},
		{"a dry run", 1, safeDowngrade, true, nil, 0, 2},
		{"a downgrade", 1, safeDowngrade, false, nil, 0, 1},
		{"a downgrade to a higher level", 2, unsafeDowngrade, false, nil, invalid, 1},
		{"disabling", 0, safeDowngrade, false, nil, 0, 0},
		{"an unsupported level", 3, upgrade, false, nil, invalid, 0},
		{"an upgrade", 2, upgrade, false, nil, 0, 2},
	} {
		env.mu.Lock()
		env.controllerErr = step.controller
		env.mu.Unlock()
		resp := roundTrip[*kmsg.UpdateFeaturesResponse](c, &kmsg.UpdateFeaturesRequest{
			Version: 2, TimeoutMillis: 60_000, ValidateOnly: step.dryRun, FeatureUpdates: []kmsg.UpdateFeaturesRequestFeatureUpdate{
				{Feature: "transaction.version", MaxVersionLevel: step.level, UpgradeType: step.kind}}})
		versions, level := roundTrip[*kmsg.ApiVersionsResponse](c, newAPIVersionsRequest(4)), int16(0)
		if versions.FinalizedFeatures[1].Name == "transaction.version" {
			level = versions.FinalizedFeatures[1].MaxVersionLevel
		}
		if highest := versions.SupportedFeatures[1].MaxVersion; resp.ErrorCode != step.wantCode || level != step.wantLevel || highest != 2 {
			t.Fatalf("%s: got error %d and level %d of %d, want %d and %d of 2", step.name, resp.ErrorCode, level, highest, step.wantCode,
				step.wantLevel)
		}
		if level != seenLevel && versions.FinalizedFeaturesEpoch <= seenEpoch {
			t.Errorf("%s: got epoch %d, want more than %d", step.name, versions.FinalizedFeaturesEpoch, seenEpoch)
		}
		seenLevel, seenEpoch = level, versions.FinalizedFeaturesEpoch
	}
}
