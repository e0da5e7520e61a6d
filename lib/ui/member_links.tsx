/** Renders member names as links that open the member details panel. */
import { Fragment } from "preact";
import { countText } from "./format.ts";
import { Name } from "./name.tsx";

const NAMED_MAX = 4;

export interface OnMember {
  readonly onMember: (name: string) => void;
}

export function MemberLink({ name, onMember }: { name: string } & OnMember) {
  return (
    <button type="button" class="link" title={name} onClick={() => onMember(name)}>
      <Name name={name} />
    </button>
  );
}

/** Such as `web1, web2, web3 and 997 others`. */
export function MemberLinks({ names, onMember }: { names: readonly string[] } & OnMember) {
  const shown = names.length > NAMED_MAX ? names.slice(0, NAMED_MAX - 1) : names;
  return (
    <>
      {shown.map((name, index) => (
        <Fragment key={name}>
          {index > 0 && ", "}
          <MemberLink name={name} onMember={onMember} />
        </Fragment>
      ))}
      {shown.length < names.length && ` and ${countText(names.length - shown.length, "other")}`}
    </>
  );
}
