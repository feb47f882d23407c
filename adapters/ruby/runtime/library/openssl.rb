# frozen_string_literal: true

require "#{Minicloud::STANDARD_LIBRARY}/openssl"
require_relative '../minicloud/network/tls'
