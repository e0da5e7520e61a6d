/** Upgrades from the newer releases, and downgrades to them. deploy_upgrade_long_test.ts covers the older ones. */
import { testRoundTrips } from "./deploy_round_trip.ts";

testRoundTrips("newer");
