//go:build race && slow

package e2e

import "testing"

// TestRaces repeats the tests that keep a relay, pull or a wallet busy with many things at once. All then run with the race
// detector, and a race in their log or their exit code fails the test.
func TestRaces(t *testing.T) {
	t.Run("kills", TestKilledRelayKeepsAcknowledgedMail)
	t.Run("webhooks", TestWebhooksSurviveKills)
	t.Run("backups", TestABackupUnderLoadHasAllAcknowledgedMail)
	t.Run("copies", TestCopiesArriveWhenTheSendingRelayIsKilled)
	t.Run("chunks", TestOpenPayloadSetIsDeliveredOnceAndWholeDespiteKills)
	t.Run("live clients", TestOpenPayloadLiveClientsNeedTheSettingAndAToken)
	t.Run("Redis", TestRedisIsKilledUnderLoad)
	t.Run("hostile clients", TestHostileClients)
	t.Run("a flood", TestAnOwnerRemovesMailDuringAFlood)
	t.Run("slow uploads", TestSlowUploadsAreEndedForFastOnes)
	t.Run("slow deliveries", TestSlowDeliverCallsAreLimitedAndCancelled)
	t.Run("waits", TestDepositWakesWaitingFetches)
	t.Run("a stop", TestStopCutsSlowReaders)
	t.Run("an upload", TestAPhotoThatWasWrittenOfflinePassesAProxysSizeLimit)
	t.Run("two readers", TestTwoComputersDoNotSplitAFile)
}
