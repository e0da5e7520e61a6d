/** The platform in memory, which tests share with the campaigns. */
export * from "../../lab/platform/fake_files.ts";
export * from "../../lab/platform/fake_platform.ts";
